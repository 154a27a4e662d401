import { byteString } from '../base/bytes.ts';
import { utf8Encode } from '../base/utf8.ts';
import { Client } from '../client/client.ts';
import type { Outcome } from '../client/outcome.ts';
import { kindOf } from '../client/requests/known-commands.ts';
import { splitInline } from '../protocol/resp/typed-line.ts';
import { SimClientTransport } from '../sim/clients/client-transport.ts';
import { judgedOutcome } from '../sim/clients/judged-outcome.ts';
import type { SimOperation } from '../sim/observer.ts';
import { SimClock } from '../sim/platform/clock.ts';
import { SimProcess } from '../sim/platform/process.ts';
import type { World } from '../sim/world.ts';
import { answerText } from './answer-text.ts';
import type { RecordedCall, Recording } from './recording.ts';

const DEADLINE_MS = 5000;

/** The clients of a scene, by name. They use DKVS's client library. */
export class Callers {
  private readonly world: World;
  private readonly recording: Recording;
  private readonly clients = new Map<string, Client>();
  private operations = 0;

  constructor(world: World, recording: Recording) {
    this.world = world;
    this.recording = recording;
  }

  /**
   * Sends a command line that was typed.
   * @param heard receives the text of the answer
   * @returns null if the line is empty or lacks a closing quote
   */
  call(
    name: string,
    line: string,
    heard: (outcome: Outcome) => void = () => {},
  ): RecordedCall | null {
    const args = splitInline(utf8Encode(line))?.map((arg) => byteString(arg)) ?? [];
    if (args.length === 0) return null;
    const recorded = this.recording.call(name, line);
    const client = this.clientOf(name);
    const isExplained = args.length > 1 && args[0]!.toUpperCase() === 'EXPLAIN';
    const operation = this.invoke(name, isExplained ? args.slice(1) : args);
    const { observer } = this.world;
    const change = /^member$/i.test(args[0]!)
      ? { args: [args[1]!.toUpperCase(), ...args.slice(2)] }
      : null;
    if (change !== null) observer.membersAsked(change);
    client.submit(args, DEADLINE_MS, (outcome) => {
      this.recording.answer(recorded, outcome, answerText(outcome, isExplained));
      // An explanation holds only a short text of the reply.
      const isKnown = !isExplained || outcome.kind !== 'reply';
      const judged = isKnown ? judgedOutcome(outcome) : UNTOLD;
      if (operation !== null) observer.returned(operation, judged);
      if (change !== null && outcome.kind === 'reply') {
        observer.membersAnswered(change, outcome.value, true);
      }
      heard(outcome);
    });
    return recorded;
  }

  /** Reports a command to the invariant checkers, which follow what clients do with keys. */
  private invoke(name: string, args: readonly string[]): SimOperation | null {
    const kind = kindOf(args[0]!.toLowerCase());
    if (kind !== 'read' && kind !== 'write') return null;
    const { observer, scheduler } = this.world;
    const client = [...this.clients.keys()].indexOf(name) + 1;
    const words = [args[0]!.toUpperCase(), ...args.slice(1)];
    const invokedAtMs = scheduler.nowMs;
    const id = ++this.operations;
    const operation = { id, client, args: words, deadlineMs: DEADLINE_MS, invokedAtMs };
    observer.invoked(operation);
    return operation;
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

const UNTOLD: Outcome = { kind: 'unknown', reason: 'the reply is an explanation' };
