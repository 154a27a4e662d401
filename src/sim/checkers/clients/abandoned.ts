import type { Outcome } from '../../../client/outcome.ts';
import { findsNothing } from '../../linearizability/attempts.ts';
import { type SimNode, type SimOperation, Violation } from '../../observer.ts';
import type { InternedCommand } from '../run-history/command-interner.ts';
import { CommandChecker } from './command-checker.ts';

/**
 * R20: a write that its client has abandoned doesn't take effect once a later write of that client is
 * acknowledged. Linearizability alone lets it take effect at any later time.
 *
 * One exception of docs/internals/outages.md occurs here: a command that was sent before its node's
 * machine was paused may have arrived, while the close of its connection is lost until a retransmission.
 * Writes through a gateway have the stricter R22 instead (gateway.ts).
 *
 * Evidence: the log's entries, and what clients were told. An abandoned write must have unique words.
 */
export class AbandonedChecker extends CommandChecker {
  /** By client: the abandoned writes that may still take effect. */
  private readonly open = new Map<number, InternedCommand[]>();
  /** The other abandoned writes, each with the write that has superseded it. */
  private readonly superseded = new Map<InternedCommand, SimOperation>();
  private lastId = -1;
  /** By host, the last operation before the latest pause of that machine. */
  private readonly lastExemptIds = new Map<string, number>();
  private readonly throughGateway = new Set<number>();

  override sentToGateway({ id }: SimOperation): void {
    this.throughGateway.add(id);
  }

  override invoked({ id }: SimOperation): void {
    this.lastId = id;
  }

  override machinePaused(host: string): void {
    this.lastExemptIds.set(host, this.lastId);
  }

  override abandoned({ args, client, id }: SimOperation, host: string): void {
    if (id <= (this.lastExemptIds.get(host) ?? -1) || this.throughGateway.has(id)) return;
    const command = this.runHistory.interner.internOperation(args);
    if (!command.isRead) this.open.set(client, [...(this.open.get(client) ?? []), command]);
  }

  override returned(operation: SimOperation, { kind }: Outcome): void {
    const earlier = this.open.get(operation.client);
    if (earlier === undefined || kind !== 'reply') return;
    if (this.runHistory.interner.internOperation(operation.args).isRead) return;
    for (const command of earlier) this.superseded.set(command, operation);
    this.open.delete(operation.client);
  }

  protected override firstApplied(command: InternedCommand, index: number, node: SimNode): void {
    const later = this.superseded.get(command);
    if (later === undefined || findsNothing(command.words, this.runHistory.replies[index]!)) return;
    throw new Violation(
      'R20',
      `${node.name} applies ${command.words.join(' ')} as entry ${index}, but c${later.client} has ` +
        `abandoned it, and already has the reply to ${later.args.join(' ')}`,
    );
  }
}
