import type { Message } from '../../../raft/messages.ts';
import type { TraceEvent } from '../../../raft/trace.ts';
import { type SimNode, type SimRecovery, Violation } from '../../observer.ts';
import { Checker } from '../checker.ts';

/**
 * D3, a damaged node abstains: if a start finds less than was there before the fault plan damaged
 * the log, the node becomes a suspect. It neither votes, asks for votes nor acknowledges entries
 * until a leader has repaired its log. Then it has everything that was committed when its run
 * began, and so every committed entry that it may once have acknowledged.
 *
 * D5, fail-stop: a node that has stopped does nothing until its next start, whatever stopped it.
 *
 * Evidence: the durable log before the damage, the messages of suspects, and the ledger at their
 * start. Entries that a later leader removed, or a snapshot replaced, don't count as lost.
 */
export class SuspectChecker extends Checker {
  /** For each damaged node, its log before the damage. It is kept until the node's next start. */
  private readonly before = new Map<SimNode, { readonly index: number; readonly prefix: number }>();
  /** For each suspect, the last entry that was committed when its process started. */
  private readonly committedBefore = new Map<SimNode, number>();
  /** Nodes that have stopped. */
  private readonly stoppedNodes = new Set<SimNode>();

  override damaged(node: SimNode): void {
    if (this.before.has(node)) return;
    const { image, log } = this.runHistory.of(node);
    let index = image.log.lastIndex;
    // Entries that a later leader removed may still be on disk, until the truncation is durable.
    while (!image.log.sharesPrefix(log, index)) index--;
    this.before.set(node, { index, prefix: log.prefixAt(index) });
  }

  override started(node: SimNode, { state }: SimRecovery): void {
    const { abstaining, ledger } = this.runHistory;
    const { log } = this.runHistory.of(node);
    this.stoppedNodes.delete(node);
    const before = this.before.get(node);
    const isShorter = before !== undefined && log.prefixAt(before.index) !== before.prefix;
    this.before.delete(node);
    if (state.suspect) {
      // Unreadable bytes count as destroyed, even if the disk failed only once.
      node.damage.log = true;
      abstaining.add(node);
      this.committedBefore.set(node, ledger.lastIndex);
    } else if (isShorter && !node.damage.lost) {
      throw new Violation(
        'D3',
        `${node.name} had a log up to ${before.index} before it was damaged, recovers one up to ` +
          `${log.lastIndex}, and does not become a suspect`,
      );
    } else {
      abstaining.delete(node);
      node.damage.log = false;
    }
  }

  override stopped(node: SimNode): void {
    this.stoppedNodes.add(node);
  }

  override sent(node: SimNode, message: Message): void {
    this.checkSilence(node, message.kind);
    if (!this.runHistory.abstaining.has(node)) return;
    const { kind } = message;
    const counts =
      kind === 'PreVote' ||
      kind === 'RequestVote' ||
      (kind === 'PreVoteResponse' && message.voteGranted) ||
      (kind === 'RequestVoteResponse' && message.voteGranted) ||
      (kind === 'AppendEntriesResponse' && message.success);
    if (!counts) return;
    throw new Violation(
      'D3',
      `${node.name} is a suspect, but sends ${kind} in term ${message.term}`,
    );
  }

  override traced(node: SimNode, event: TraceEvent): void {
    this.checkSilence(node, event.kind);
    if (event.kind === 'reinstated') this.reinstated(node);
    else if (event.kind === 'truncate') this.cut(node, event.from);
    else if (event.kind === 'snapshot') this.reset(node, event.index);
  }

  override applied(node: SimNode): void {
    this.checkSilence(node, 'an entry applied');
  }

  /** Notes a truncation: entries that a later leader removed don't count as lost. */
  private cut(node: SimNode, from: number): void {
    const before = this.before.get(node);
    if (before === undefined || before.index < from) return;
    this.reset(node, from - 1);
  }

  /** Notes an installed snapshot: entries that it replaced don't count as lost. */
  private reset(node: SimNode, kept: number): void {
    const before = this.before.get(node);
    if (before === undefined) return;
    const index = Math.min(before.index, kept);
    this.before.set(node, { index, prefix: this.runHistory.of(node).log.prefixAt(index) });
  }

  private reinstated(node: SimNode): void {
    const { abstaining, ledger } = this.runHistory;
    const committed = this.committedBefore.get(node) ?? 0;
    abstaining.delete(node);
    // The log was damaged again since the node started. Only its next start can notice that.
    if (this.runHistory.hasUnseenDamage(node)) return;
    const { log } = this.runHistory.of(node).image;
    if (!log.sharesPrefix(ledger, committed)) {
      throw new Violation(
        'D3',
        `${node.name} is reinstated with a durable log up to ${log.lastIndex}, which lacks ` +
          `entries up to ${committed} that were committed when it started`,
      );
    }
    node.damage.log = false;
  }

  private checkSilence(node: SimNode, what: string): void {
    if (!this.stoppedNodes.has(node)) return;
    throw new Violation('D5', `${what} comes from ${node.name}, which has stopped`);
  }
}
