import { hex } from '../../base/bytes/bytes.ts';
import { ENTRY_HEADER_BYTES, type Entry, EntryType } from '../../base/log/entry.ts';
import type { Reply } from '../../base/replies/reply.ts';
import { decodeCommand, sessionOf } from '../../kv/commands/command.ts';
import { isOrderedId } from '../../kv/sessions/session-id.ts';
import type { Coverage } from '../coverage.ts';
import { Observer, type SimNode } from '../observer.ts';
import type { GatewayHost } from './gateway-host.ts';

const REFUSALS: ReadonlyMap<string, string> = new Map([
  ['TRYAGAIN', 'number refused after a gap'],
  ['NOSESSION', 'session expired'],
  ['CANCELLED', 'number cancelled'],
  ['ACKNOWLEDGED', 'late copy refused'],
]);

const REPEATS: ReadonlyMap<string, string> = new Map([
  ['set', 'write repeated'],
  ['get', 'read before a write repeated'],
  ['transaction', 'EXEC repeated'],
  ['blpop', 'pop repeated'],
  ['outcome', 'outcome of a write learned'],
]);

/** Counts the situations in which a rule of the gateway was needed, as the log shows them. */
export class GatewayCoverage extends Observer {
  private readonly coverage: Coverage;
  private readonly host: () => GatewayHost;
  /** The numbers that have run, each with its session. */
  private readonly numbers = new Set<string>();
  private appliedIndex = 0;

  constructor(coverage: Coverage, host: () => GatewayHost) {
    super();
    this.coverage = coverage;
    this.host = host;
  }

  override applied(_node: SimNode, { index, record, type }: Entry, reply: Reply): void {
    if (index <= this.appliedIndex || type !== EntryType.Command) return;
    this.appliedIndex = index;
    const session = sessionOf(record, ENTRY_HEADER_BYTES);
    if (session === null || !isOrderedId(session.id)) return;
    const number = `${hex(session.id)} ${session.sequence}`;
    const command = decodeCommand(record, ENTRY_HEADER_BYTES);
    if (this.host().stats.isForwarded) this.count('command forwarded');
    if (reply.kind === 'error') this.count(REFUSALS.get(reply.text.split(' ')[0]!));
    else if (!this.numbers.has(number)) this.numbers.add(number);
    else if (typeof command !== 'string') this.count(REPEATS.get(command.kind));
  }

  private count(what: string | undefined): void {
    if (what !== undefined) this.coverage.count(`gateway: ${what}`);
  }
}
