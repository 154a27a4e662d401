import { present } from '../../base/assert.ts';
import { ask } from '../batches/batch.ts';
import { type Effect, Step } from '../batches/step.ts';
import { isError, OK, type RawReply } from '../cluster/replies.ts';
import type { Connection } from '../connections/connection.ts';
import type { Input } from '../connections/input.ts';
import { move, nap, Rejected, usableLink } from '../connections/links.ts';
import { ALL_BATCHES_COMMANDS, BATCH_COMMANDS_MIN, CHECK_MS } from '../constants.ts';
import type { Task } from '../tasks.ts';
import { awaitReplicas, block } from './blocking.ts';
import type { CommandClass } from './classes.ts';
import { type Command, ownCommand } from './command.ts';
import { aboutClients } from './other-clients.ts';
import { hasWholeTransaction, isHarmlessUnknown, mayPipelineSelect, pipeline } from './pipeline.ts';
import { relay } from './relay.ts';
import { answer } from './replying.ts';
import { changeState, classify, logIn } from './stateful.ts';
import { forgetSubscriptions, subscribe } from './subscribing.ts';
import { namesMember, relayToMember } from './to-member.ts';

/** After this many batches in a row, a client yields to other clients. Some batches never wait for a
 *  node. */
const BATCHES_PER_TURN = 8;
/** A node ignores this capability, but checks the permission for it. */
const NO_CAPABILITY = ownCommand('local', ['CLIENT', 'CAPA', 'none']);

/** The main loop of a connection. It serves the client's commands in order, one batch at a time. */
export function* serve(connection: Connection): Task {
  const {
    context: { clock, tracker, counts },
    input,
  } = connection;
  try {
    // The parser needs the nodes' limits.
    while (tracker.id === null && !tracker.isRefusing && !connection.mustEnd)
      yield* nap(connection);
    let followedAtMs = Number.NEGATIVE_INFINITY;
    for (let batches = 1; !connection.mustEnd; batches++) {
      const share = Math.max(BATCH_COMMANDS_MIN, ALL_BATCHES_COMMANDS / (counts.batches + 1));
      input.parse(Math.min(share, tracker.limits.clientPipelineMax));
      if (input.isExhausted && connection.hasInputEnded) break;
      if (input.isExhausted || connection.isOutputFull) {
        batches = 0;
        // A subscriber replaces a broken link immediately, but not again before the next check.
        const isDeaf = connection.subscriptions !== null && connection.needsMove;
        if (connection.wantsLink || (isDeaf && clock.now() > followedAtMs + CHECK_MS)) {
          followedAtMs = clock.now();
          yield* followLeader(connection);
        } else yield;
      } else if (batches % BATCHES_PER_TURN === 0) yield* nextTurn(connection);
      else if (input.commands.length > 0) yield* handlerOf(connection)(connection);
      connection.review();
    }
  } catch (error) {
    if (!(error instanceof Rejected)) throw error;
    connection.logClose(error.message);
  } finally {
    connection.finish();
    connection.acknowledge();
    connection.link?.retire();
    forgetSubscriptions(connection);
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

/** Moves an idle client to a new link. Only a few move concurrently, so that clients with commands
 *  needn't queue. */
function* followLeader(connection: Connection): Task {
  const { context, input } = connection;
  connection.wantsLink = true;
  const isIdle = () => input.isExhausted && !connection.hasInputEnded && !connection.mustEnd;
  try {
    while (!context.idleMoves.acquire(connection) && isIdle()) yield;
    if (usableLink(connection) === null && !connection.mustEnd) yield* move(connection);
  } finally {
    context.idleMoves.release(connection);
  }
  connection.wantsLink = false;
}

/** Serves the client's next command, and perhaps some that follow it. */
type Handler = (connection: Connection) => Task;

function handlerOf({ input, link, setup, subscriptions }: Connection): Handler {
  const { kind } = input.next;
  const newest = present(input.newest, 'a command');
  // As at a node, an HTTP request gets no reply at all.
  if (newest.kind === 'malformed' && newest.bytes.length === 0)
    return (connection) => endWith(connection, newest.bytes);
  if (kind === 'quit' || kind === 'malformed' || kind === 'reset') return HANDLERS[kind];
  if (subscriptions !== null && setup.state.protocol === 2)
    return kind === 'relay' ? relay : HANDLERS.subscription;
  if (setup.state.transaction !== 'none') return AFTER_MULTI[kind] ?? queue;
  if (subscriptions === null && namesMember(input.next)) return relayToMember;
  // DKVS's own clients need its error codes even for the login before their CLIENT CAPA.
  if (link === null && newest.kind === 'relay' && newest.name === 'client|capa') return relay;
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

/** A handler for one command that is a batch of its own. */
const alone = (effect: Effect): Handler =>
  single((connection, command) => ask(connection, new Step(command, effect)));

const HANDLERS: Readonly<Record<CommandClass, Handler>> = {
  write: pipeline,
  read: pipeline,
  local: pipeline,
  multi: (connection) => (hasWholeTransaction(connection) ? pipeline : queue)(connection),
  exec: (connection) => changeState(connection, [connection.input.take()], 'write'),
  setup: setUpConnection,
  select: (connection) => (mayPipelineSelect(connection) ? pipeline : setUpConnection)(connection),
  login: logIn,
  blocking: single(block),
  wait: single(awaitReplicas),
  clients: single(aboutClients),
  unrepeatable: alone('unrepeatable'),
  subscription: (connection) => subscribe(connection, takeSameClass(connection.input)),
  cluster: (connection) =>
    (connection.setup.capabilities.length > 0 ? relay : alone('local'))(connection),
  capa: single(function* (connection, { bytes }) {
    const reply = yield* ask(connection, new Step(NO_CAPABILITY, 'local'));
    if (reply !== null && !isError(reply)) connection.setup.capabilities = bytes.slice();
    return reply;
  }),
  relay,
  unknown(connection) {
    const { next } = connection.input;
    return (next.verdict !== 'new' && isHarmlessUnknown(next) ? pipeline : unknown)(connection);
  },
  *reset(connection) {
    yield* changeState(connection, [connection.input.take()]);
    forgetSubscriptions(connection);
    connection.setup.reset();
    // RESET also ends what the gateway has set up.
    connection.link?.retire();
  },
  quit: (connection) => endWith(connection, OK),
  malformed: (connection) => endWith(connection, connection.input.take().bytes),
};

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

/** Serves QUIT, or bytes that aren't the Redis protocol. */
function* endWith(connection: Connection, reply: RawReply): Task {
  const { reports } = connection.context;
  reports.unsent(connection, reply === OK ? 'quit' : '');
  if (isError(reply)) reports.failed(connection, '', reply);
  connection.send(reply);
  connection.finish();
  yield;
}

function takeSameClass(input: Input): readonly Command[] {
  const first = input.next;
  return input.takeWhile(({ kind }) => kind === first.kind);
}

function setUpConnection(connection: Connection): Task {
  return changeState(connection, takeSameClass(connection.input));
}

/** Queues commands at the node. DISCARD goes alone, because the commands after it would run. */
function queue(connection: Connection): Task {
  const { input } = connection;
  const isQueued = ({ kind, name }: Command) => !(kind in AFTER_MULTI) && name !== 'discard';
  return changeState(connection, isQueued(input.next) ? input.takeWhile(isQueued) : [input.take()]);
}

/** Lets the node reject a command that the gateway doesn't know, or say how to run it. */
function* unknown(connection: Connection): Task {
  const { input, setup } = connection;
  const kind = yield* classify(connection);
  if (kind === null) return;
  if (kind === 'relay') yield* relay(connection);
  else if (setup.state.transaction !== 'none') yield* changeState(connection, [input.take()]);
  else yield* alone('write')(connection);
}
