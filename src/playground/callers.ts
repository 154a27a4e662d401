import { byteString, bytesOf } from '../base/bytes/bytes.ts';
import { utf8Encode } from '../base/bytes/utf8.ts';
import { Client } from '../client/client.ts';
import { UsageError } from '../client/errors.ts';
import type { Outcome } from '../client/outcome.ts';
import { resolveCommand } from '../protocol/commands/command-table.ts';
import { pageHelp } from '../protocol/commands/help.ts';
import type { Explanation } from '../protocol/explain.ts';
import { splitInline, withQuotingHint } from '../protocol/resp/typed-line.ts';
import type { TypedCommands } from '../sim/checkers/run-history/typed-commands.ts';
import { SimClientTransport } from '../sim/clients/client-transport.ts';
import { observedOutcome } from '../sim/clients/observed-outcome.ts';
import type { SimMemberChange } from '../sim/observer.ts';
import { SimClock } from '../sim/platform/clock.ts';
import { SimProcess } from '../sim/platform/process.ts';
import type { World } from '../sim/world.ts';
import { answerText, memberAnswerText } from './answer-text.ts';
import { serverNamed, startMachine } from './machines.ts';
import type { RecordedCall, Recording } from './recording.ts';
import { connectionRefusal, playgroundRefusal } from './refusals.ts';
import { hasMajorityWithSpace } from './status.ts';

const DEADLINE_MS = 5000;
const PEER_PORT_OFFSET = 10_000;

/** The clients of a scene, by name. They use DKVS's client library. */
export class Callers {
  private readonly world: World;
  private readonly recording: Recording;
  private readonly typed: TypedCommands;
  private readonly clients = new Map<string, Client>();
  private operations = 0;

  constructor(world: World, recording: Recording, typed: TypedCommands) {
    this.world = world;
    this.recording = recording;
    this.typed = typed;
  }

  /**
   * Sends a command line that was typed.
   * @returns null if the line is empty
   */
  call(name: string, line: string): RecordedCall | null {
    const args = splitInline(utf8Encode(line))?.map((arg) => byteString(arg)) ?? [];
    if (line.trim() === '') return null;
    const recorded = this.recording.call(name, line);
    const help = pageHelp(line);
    if (help !== null) {
      this.recording.answer(recorded, { kind: 'reply' }, help);
      return recorded;
    }
    const refusal =
      args.length === 0
        ? withQuotingHint('a quote is not closed', utf8Encode(line))
        : playgroundRefusal(this.world, args);
    if (refusal !== null) {
      const outcome: Outcome = { kind: 'refused', text: `ERR ${refusal}` };
      this.recording.answer(recorded, outcome, answerText(outcome, false));
      return recorded;
    }
    const client = this.clientOf(name);
    const isExplained = args.length > 1 && args[0]!.toUpperCase() === 'EXPLAIN';
    const change = memberChangeOf(args);
    const report = this.report(name, args, change);
    const ended = (outcome: Outcome) => {
      const text =
        change === null ? answerText(outcome, isExplained) : memberAnswerText(outcome, change);
      this.recording.answer(recorded, outcome, text);
      report(outcome);
      if (outcome.kind !== 'reply') return;
      if (isExplained) recorded.arrivedAtMs = arrivalIn(text, this.world);
      if (change?.args[0] === 'ADD') startMachine(this.world, change.args[1]!, outcome.value);
      if (isWrite(args.slice(isExplained ? 1 : 0)) && !hasMajorityWithSpace(this.world)) {
        recorded.note = RESERVED;
      }
    };
    try {
      client.submit(args.map(argumentOf), DEADLINE_MS, ended);
    } catch (thrown) {
      if (!(thrown instanceof UsageError)) throw thrown;
      ended({ kind: 'refused', text: `ERR ${connectionRefusal(line)}` });
    }
    return recorded;
  }

  /**
   * Reports a command to the invariant checkers, if they can follow it.
   * @returns the function that reports its outcome
   */
  private report(
    name: string,
    args: readonly string[],
    change: SimMemberChange | null,
  ): (outcome: Outcome) => void {
    const { observer, scheduler } = this.world;
    if (change !== null) {
      observer.membersAsked(change);
      return (outcome) => {
        if (outcome.kind === 'reply') observer.membersAnswered(change, outcome.value, true);
      };
    }
    const words = this.typed.send(args);
    if (words === null) return () => {};
    const client = [...this.clients.keys()].indexOf(name) + 1;
    const id = ++this.operations;
    const invokedAtMs = scheduler.nowMs;
    const operation = { id, client, args: words, deadlineMs: DEADLINE_MS, invokedAtMs };
    observer.invoked(operation);
    return (outcome) => {
      observer.returned(operation, this.typed.isFollowed(words) ? observed(outcome) : UNFOLLOWED);
    };
  }

  private clientOf(name: string): Client {
    let client = this.clients.get(name);
    if (client === undefined) {
      const { addresses, network, scheduler } = this.world;
      const process = new SimProcess(scheduler);
      const attached = network.attach(name, process);
      const clock = new SimClock(scheduler, process);
      const transport = new SimClientTransport(attached, clock, scheduler.random.fork());
      client = new Client(transport, { nodes: addresses.slice() });
      this.clients.set(name, client);
    }
    return client;
  }
}

/** Converts a word with non-ASCII bytes to a byte array, which the client library doesn't encode as UTF-8
 *  again. The command's name has to stay a string. */
const argumentOf = (word: string, at: number): string | Uint8Array =>
  at > 0 && /[\x80-\xff]/.test(word) ? bytesOf(word) : word;

/** The simulated time at which an explained command reached the leader, whose clock is a little off. */
function arrivalIn(reply: string, world: World): number | null {
  if (!reply.startsWith('{')) return null;
  const { arrivedMs, leader }: Explanation = JSON.parse(reply);
  const server = serverNamed(world, leader);
  return server === null ? null : world.nowMs - (server.wallMs - arrivedMs);
}

function isWrite(args: readonly string[]): boolean {
  const spec = resolveCommand(args.map(bytesOf));
  return !('kind' in spec) && spec.where === 'replicated' && !spec.isRead;
}

const RESERVED =
  'Disks are full, but this entry still fitted: log files are allocated in advance. Once the leader ' +
  'finds that too little space is left, it refuses writes that add data.';

const UNFOLLOWED: Outcome = { kind: 'unknown', reason: "the checkers can't follow this command" };

/** Converts an outcome for the invariant checkers. A command's own error never counts as "not applied",
 *  because a script can return any error text. */
const observed = (outcome: Outcome): Outcome =>
  outcome.kind === 'refused' && outcome.isResult === true ? outcome : observedOutcome(outcome);

/** The change of the members that a command asks for, as the checker of S24 expects it; null if none. */
function memberChangeOf(args: readonly string[]): SimMemberChange | null {
  const [command = '', action = '', name = '', address = '', ...rest] = args;
  if (!/^member$/i.test(command) || !/^(add|remove)$/i.test(action)) return null;
  if (/^remove$/i.test(action)) return { args: ['REMOVE', name] };
  const port = Number(/:(\d+)$/.exec(address)?.[1]);
  const place = Number.isNaN(port) ? address : `${address}@${port + PEER_PORT_OFFSET}`;
  return { args: [action.toUpperCase(), name, place, ...rest] };
}
