import { byteString } from '../../base/bytes.ts';
import {
  codeOf,
  isError,
  isInteger,
  isTemporary,
  lineReply,
  OK,
  type RawReply,
  textOf,
} from '../cluster/replies.ts';
import type { Connection } from '../connections/connection.ts';
import type { Input } from '../connections/input.ts';
import { admit, move, nap, Rejected, setUp, usableLink } from '../connections/links.ts';
import { ALL_ROUNDS_COMMANDS, ROUND_COMMANDS_MIN } from '../constants.ts';
import { ask, type Receiver, Round } from '../rounds/round.ts';
import { type Effect, type Step, stepOf } from '../rounds/step.ts';
import type { Task } from '../tasks.ts';
import { block } from './blocking.ts';
import type { CommandClass } from './classes.ts';
import { type Command, isPublish, ownCommand } from './command.ts';
import { aboutClients } from './other-clients.ts';
import { relay, subscribe, unsubscribe } from './pinned.ts';

/** A client lets the others run after this many rounds without a pause. Some rounds need no node. */
const ROUNDS_PER_TURN = 8;
/** A node ignores this capability, but checks the permission for it. */
const NO_CAPABILITY = ownCommand('local', ['CLIENT', 'CAPA', 'none']);

/** The life of a connection: it serves the client's commands in order, one round at a time. */
export function* serve(connection: Connection): Task {
  const {
    context: { cluster, counts, departures },
    input,
  } = connection;
  try {
    // The parser needs the nodes' limits.
    while (cluster.id === null && !cluster.isRefusing && !connection.mustEnd)
      yield* nap(connection);
    for (let rounds = 1; !connection.mustEnd; rounds++) {
      const share = Math.max(ROUND_COMMANDS_MIN, ALL_ROUNDS_COMMANDS / (counts.rounds + 1));
      input.parse(Math.min(share, cluster.limits.clientPipelineMax));
      if (input.isExhausted && connection.hasInputEnded) break;
      if (connection.hasInputEnded && !input.mayWrite) departures.settle(connection);
      if (input.isExhausted || connection.isOutputFull) {
        rounds = 0;
        if (connection.wantsLink) yield* followLeader(connection);
        else yield;
      } else if (rounds % ROUNDS_PER_TURN === 0) yield* nextTurn(connection);
      else if (input.commands.length > 0) yield* handlerOf(connection)(connection);
    }
  } catch (error) {
    if (!(error instanceof Rejected)) throw error;
    connection.logClose(error.message);
  } finally {
    connection.finish();
    connection.acknowledge();
    connection.link?.retire();
    unsubscribe(connection);
    departures.settle(connection);
  }
}

function* nextTurn(connection: Connection): Task {
  let isNext = false;
  connection.context.clock.soon(() => {
    isNext = true;
    connection.wake();
  });
  while (!isNext) yield;
}

function* followLeader(connection: Connection): Task {
  if (usableLink(connection) === null && connection.subscriptions === null) yield* move(connection);
  connection.wantsLink = false;
}

/** Serves the client's next command, and perhaps some that follow it. */
type Handler = (connection: Connection) => Task;

function handlerOf({ input, link, setup, subscriptions }: Connection): Handler {
  const command = input.commands.peek()!;
  const { kind } = command;
  const { newest } = input;
  // As at a node, an HTTP request gets no reply at all.
  if (newest!.kind === 'malformed' && newest!.bytes.length === 0)
    return (connection) => endWith(connection, newest!.bytes);
  if (kind === 'quit' || kind === 'malformed' || kind === 'reset') return HANDLERS[kind];
  if (subscriptions !== null && setup.state.protocol === 2) return HANDLERS.subscription;
  if (setup.state.transaction !== 'none') return AFTER_MULTI[kind] ?? queue;
  // DKVS's own clients need its error codes even for the login before their CLIENT CAPA.
  if (link === null && newest!.kind === 'relay' && newest!.name === 'client|capa') return relay;
  return HANDLERS[kind];
}

/** A handler for one command with one reply. */
const single = (
  run: (connection: Connection, command: Command) => Task<RawReply | null>,
): Handler =>
  function* (connection) {
    const command = connection.input.take();
    const reply = yield* run(connection, command);
    if (reply !== null) answer(connection, command, reply);
  };

const local = single((connection, command) => ask(connection, stepOf(command, 'local')));

const HANDLERS: Readonly<Record<CommandClass, Handler>> = {
  write: pipeline,
  read: pipeline,
  local: pipeline,
  multi: (connection) => (hasWholeTransaction(connection) ? pipeline : queue)(connection),
  exec: (connection) => changeState(connection, [connection.input.take()], 'write'),
  setup: setUpConnection,
  select: (connection) => (mayPipelineSelect(connection) ? pipeline : setUpConnection)(connection),
  login: setUpConnection,
  blocking: single(block),
  wait: single((connection, command) => ask(connection, stepOf(command, 'local'), 'blocked')),
  clients: single(aboutClients),
  unrepeatable: single((connection, command) => ask(connection, stepOf(command, 'unrepeatable'))),
  subscription: (connection) => subscribe(connection, takeSameClass(connection.input)),
  cluster: (connection) => (connection.setup.capabilities.length > 0 ? relay : local)(connection),
  capa: single(function* (connection, { bytes }) {
    const reply = yield* ask(connection, stepOf(NO_CAPABILITY, 'local'));
    if (reply !== null && !isError(reply)) connection.setup.capabilities = bytes.slice();
    return reply;
  }),
  relay,
  unknown,
  *reset(connection) {
    unsubscribe(connection);
    yield* changeState(connection, [connection.input.take()]);
    connection.setup.reset();
    // RESET also ends what the gateway has set up.
    connection.link?.retire();
  },
  quit: (connection) => endWith(connection, OK),
  malformed: (connection) => endWith(connection, connection.input.take().bytes),
};

function* endWith(connection: Connection, reply: RawReply): Task {
  connection.send(reply);
  connection.finish();
  yield;
}

/** The classes that aren't simply queued. The gateway can't follow what some of them do inside EXEC. */
const AFTER_MULTI: Readonly<Partial<Record<CommandClass, Handler>>> = {
  exec: HANDLERS.exec,
  quit: HANDLERS.quit,
  malformed: HANDLERS.malformed,
  reset: HANDLERS.reset,
  unknown,
  login: relay,
  subscription: relay,
  capa: relay,
  relay,
};

function answer(connection: Connection, command: Command, reply: RawReply): void {
  connection.context.counts.commands++;
  const isCount = isPublish(command.name) && isInteger(reply);
  connection.send(isCount ? withOwnReceivers(connection, command, reply) : reply);
  // Some clients ignore an error of SELECT, and would then write to the wrong database.
  if (isError(reply) && MUST_SUCCEED.has(command.name) && isTemporary(codeOf(reply)))
    connection.finish();
}

function withOwnReceivers(connection: Connection, command: Command, reply: RawReply): RawReply {
  const { audiences } = connection.context;
  const { name, report } = connection.link!.node;
  const channel = byteString(command.args[1]!);
  const own = audiences.receivers(channel, command.name === 'spublish', [
    name,
    report?.leader ?? null,
  ]);
  return own === 0 ? reply : lineReply(`:${Number(textOf(reply)) + own}`);
}

function takeSameClass(input: Input): readonly Command[] {
  const first = input.commands.peek()!;
  return input.takeWhile(({ kind }) => kind === first.kind);
}

// Pipelines.

const isPlain = (kind: CommandClass): kind is 'write' | 'read' | 'local' =>
  kind === 'write' || kind === 'read' || kind === 'local';

/** An invalid command before a SELECT costs the link, and with it the watched keys. */
const mayPipelineSelect = ({ setup, subscriptions }: Connection): boolean =>
  !setup.state.isWatching && subscriptions === null;

function pipeline(connection: Connection): Task {
  const { input } = connection;
  const steps: Step[] = [];
  while (input.commands.length > 0) {
    const { kind } = input.commands.peek()!;
    if (isPlain(kind) || (kind === 'select' && mayPipelineSelect(connection))) {
      steps.push(stepOf(input.take(), kind === 'select' ? 'local' : kind));
      continue;
    }
    if (kind !== 'multi' || !hasWholeTransaction(connection)) break;
    const queued = input.takeWhile((command) => command.kind !== 'exec');
    const effect = queued.some((command) => command.kind === 'write') ? 'write' : 'read';
    steps.push(stepOf(input.take(), effect, queued));
  }
  return new Round(
    connection,
    steps,
    (command, reply) => answer(connection, command, reply),
    'plain',
  ).run();
}

/** Whether all commands from MULTI to EXEC have arrived, and can be one step. */
function hasWholeTransaction({ input: { commands }, setup }: Connection): boolean {
  for (let at = 1; at < commands.length && !setup.state.isWatching; at++) {
    const { kind } = commands.at(at);
    if (!isPlain(kind)) return kind === 'exec';
  }
  return false;
}

// Commands that change the state of the link.

function setUpConnection(connection: Connection): Task {
  return changeState(connection, takeSameClass(connection.input));
}

/** Queues commands at the node. DISCARD goes alone, because the commands after it would run. */
function queue(connection: Connection): Task {
  const { input } = connection;
  const isQueued = ({ kind, name }: Command) => !(kind in AFTER_MULTI) && name !== 'discard';
  return changeState(
    connection,
    isQueued(input.commands.peek()!) ? input.takeWhile(isQueued) : [input.take()],
  );
}

function* changeState(
  connection: Connection,
  commands: readonly Command[],
  effect: Effect = 'local',
): Task {
  const { setup, subscriptions } = connection;
  const { hasQueuedSetup, login, state } = setup;
  const receive: Receiver = (command, reply) => {
    if (command.kind === 'login' && !isError(reply)) setup.loggedIn(command);
    answer(connection, command, reply);
  };
  const step = stepOf(commands.at(-1)!, effect, commands.slice(0, -1));
  const round = new Round(connection, [step], receive, 'stateful');
  yield* round.run();
  if (round.state !== null) setup.update(round.state, commands);
  else missed(connection, commands);
  if (round.state === null && effect === 'write' && hasQueuedSetup) connection.finish();
  if (setup.login !== login) {
    // No other writer has waited for a client that left before its login (rounds/departures.ts).
    connection.isAbandoned ||=
      !connection.isAdmitted && connection.hasInputEnded && connection.wasJustDelayed;
    admit(connection);
  }
  const hasChanged =
    setup.login !== login ||
    setup.state.protocol !== state.protocol ||
    setup.state.profile !== state.profile;
  if (subscriptions !== null && hasChanged && setup.state.transaction === 'none')
    yield* setUp(connection, subscriptions.link, 'relayed');
}

const MUST_SUCCEED: ReadonlySet<string> = new Set(['auth', 'hello', 'reset', 'select']);

function missed({ link, setup }: Connection, commands: readonly Command[]): void {
  for (const command of commands) setup.missed(command);
  link?.retire();
}

/** Lets the node reject a command that the gateway doesn't know, or say how to run it. */
function* unknown(connection: Connection): Task {
  const { input, setup } = connection;
  const command = input.commands.peek()!;
  const replies: RawReply[] = [];
  const question = ownCommand('setup', ['GATEWAY', 'CLASSIFY', ...command.args]);
  const round = new Round(
    connection,
    [stepOf(question, 'local')],
    (_, reply) => replies.push(reply),
    'stateful',
  );
  yield* round.run();
  const [reply] = replies;
  if (reply === undefined || connection.isGone) return;
  const kind = textOf(reply);
  if (kind !== 'write' && kind !== 'relay') {
    answer(connection, input.take(), reply);
    if (round.state !== null) setup.update(round.state);
    else missed(connection, [command]);
  } else if (kind === 'relay') yield* relay(connection);
  else if (setup.state.transaction !== 'none') yield* changeState(connection, [input.take()]);
  else yield* single((_, write) => ask(connection, stepOf(write, 'write')))(connection);
}
