import type { Clock } from '../../platform/clock.ts';
import type { Address } from '../../platform/network.ts';
import { plainCodeOf } from '../../protocol/error-kinds.ts';
import {
  ANSWER_ROWS_MAX,
  answerWords,
  BUFFER_ROWS_MAX,
  type OwnAnswers,
} from '../../protocol/gateway-reports.ts';
import { encodeRequest } from '../../protocol/resp/request-writer.ts';
import type { KnownNode } from '../cluster/known-node.ts';
import type { LinkedNode } from '../cluster/link.ts';
import { type RawReply, textOf } from '../cluster/replies.ts';
import type { Setup } from './setup.ts';

/** Smaller buffers come and go with every command. */
const REPORTED_BYTES_MIN = 4096;
/** The rows that stay free for the answers to further programs, without their names. */
const SPARE_ROWS = 16;
const OTHERS = { user: '', profile: '', program: { host: 'others', port: 0 }, command: '' };

interface Client {
  readonly id: number;
  readonly remote: Address;
  readonly setup: Setup;
  readonly node: LinkedNode | null;
  readonly input: { readonly backlogLength: number };
  readonly unreadBytes: number;
}

const bytesOf = ({ input, unreadBytes }: Client): number => input.backlogLength + unreadBytes;

/** Tells the nodes what only the gateway knows about its clients (protocol/gateway-reports.ts). A report
 *  is sent once, so a failing node may lose it. */
export class Reports {
  private readonly answers = new Map<string, OwnAnswers>();
  /** When the first of the `answers` was given. */
  private sinceMs = 0;
  /** The nodes whose last report has named a buffer. */
  private readonly withBuffers = new WeakSet<KnownNode>();
  private readonly clock: Clock;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  /** Counts a command that no node gets. */
  unsent(client: Client, command: string): void {
    this.add(client, command, '');
  }

  /** Counts an error that the gateway has made. */
  failed(client: Client, command: string, error: RawReply): void {
    this.add(client, command, plainCodeOf(textOf(error)));
  }

  private add({ remote, setup: { state, user } }: Client, command: string, code: string): void {
    const { answers } = this;
    if (answers.size === 0) this.sinceMs = this.clock.now();
    const ownId = `${code} ${command} ${remote.host} ${user} ${state.profile}`;
    const isNamed = answers.has(ownId) || answers.size < ANSWER_ROWS_MAX - SPARE_ROWS;
    const id = isNamed ? ownId : code;
    const known = answers.get(id);
    if (known !== undefined) known.count++;
    else {
      const who = isNamed ? { user, profile: state.profile, program: remote, command } : OTHERS;
      answers.set(id, { ...who, code, count: 1 });
    }
  }

  /** Called regularly. @param target gets the answers, if it takes them */
  send(nodes: readonly KnownNode[], target: KnownNode | null, clients: Iterable<Client>): void {
    const takers = nodes.filter(({ takesReports }) => takesReports);
    const taker = takers.find((node) => node === target) ?? takers[0];
    if (taker === undefined) return;
    if (this.answers.size > 0) {
      const ageMs = Math.floor(this.clock.now() - this.sinceMs);
      const rows = [...this.answers.values()].flatMap(answerWords);
      taker.tell(encodeRequest(['GATEWAY', 'ANSWERED', `${ageMs}`, ...rows]));
      this.answers.clear();
    }
    const holders: Client[] = [];
    for (const client of clients) if (bytesOf(client) >= REPORTED_BYTES_MIN) holders.push(client);
    holders.sort((a, b) => bytesOf(b) - bytesOf(a));
    for (const node of takers) this.sendBuffers(node, holders);
  }

  private sendBuffers(node: KnownNode, holders: readonly Client[]): void {
    const words = holders
      .filter((client) => client.node === node)
      .slice(0, BUFFER_ROWS_MAX)
      .flatMap(({ id, input, unreadBytes }) => [id, input.backlogLength, unreadBytes].map(String));
    if (words.length > 0) this.withBuffers.add(node);
    else if (!this.withBuffers.delete(node)) return;
    node.tell(encodeRequest(['GATEWAY', 'BUFFERS', ...words]));
  }
}
