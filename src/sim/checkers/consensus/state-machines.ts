import { native } from '../../../base/bytes/native.ts';
import { ENTRY_HEADER_BYTES, type Entry } from '../../../base/log/entry.ts';
import type { SnapshotInfo } from '../../../base/log/snapshot.ts';
import type { Reply } from '../../../base/replies/reply.ts';
import { mix } from '../../../kv/murmur3.ts';
import { SKIPPED } from '../../../kv/skipped-reads.ts';
import { type SimNode, Violation } from '../../observer.ts';
import { replyText, shownReply } from '../../reference/command-text.ts';
import { agrees } from '../../reference/store.ts';
import { Checker } from '../checker.ts';
import { crcOf } from '../run-history/log-model.ts';
import { UNKNOWN } from '../run-history/partial-reference.ts';

/** The state's hash is compared with the reference machine's once per this many entries, because the
 *  reference machine hashes its whole state, which is slow. */
const HASH_EVERY = 64;

/**
 * State machines.
 *
 * - S7, state-machine safety (§5.4.3): the entry that a node applies is the ledger's entry at that
 *   index, byte for byte.
 * - S9: in each run a node applies entries one by one, starting with the first or after a snapshot,
 *   and jumps only to a snapshot of a later entry.
 * - S21: the state in a snapshot is the state after the snapshot's last entry.
 * - S22: after the same entries all state machines have given the same replies and have the same
 *   state, and both agree with the reference machine.
 *
 * Evidence: every applied entry with its reply, and a hash of the state after it. The first node to
 * apply an entry is compared with the reference machine, and all others with the first. A node that skips
 * a read has no reply, but must have the same state.
 */
export class StateMachineChecker extends Checker {
  /** For each log index, the hash of the state after that entry, on the first node that applied it. */
  private readonly hashes: number[] = [0];
  /** By node id: the last entry that the node has applied. */
  private readonly lastApplied: number[] = [];

  /** The hash of the state after this entry; undefined if no node has applied it. */
  hashAt(index: number): number | undefined {
    return this.hashes[index];
  }

  /** Notes the entry at which a node's state machine starts, which may be that of a snapshot. */
  override started(node: SimNode): void {
    const { lastApplied } = node.machine!;
    this.lastApplied[node.id] = lastApplied;
    if (lastApplied > 0) this.checkHash(node, 'S21', lastApplied);
  }

  override snapshotInstalled(node: SimNode, { index }: SnapshotInfo): void {
    const before = this.lastApplied[node.id]!;
    if (index <= before || node.machine!.lastApplied !== index) {
      throw new Violation(
        'S9',
        `${node.name} installs a snapshot up to entry ${index}, and lastApplied goes from ${before} ` +
          `to ${node.machine!.lastApplied}`,
      );
    }
    this.lastApplied[node.id] = index;
    this.checkHash(node, 'S21', index);
  }

  override applied(node: SimNode, entry: Entry, reply: Reply): void {
    const { index } = entry;
    const before = this.lastApplied[node.id] ?? 0;
    if (index !== before + 1) {
      throw new Violation('S9', `${node.name} applies entry ${index} right after entry ${before}`);
    }
    this.lastApplied[node.id] = index;
    this.checkEntry(node, entry);
    // A node with a flipped bit gives wrong replies until it notices (S25), but no client gets them.
    if (!node.damage.memory) this.checkState(node, index, reply);
  }

  private checkEntry(node: SimNode, entry: Entry): void {
    const { index, record } = entry;
    const { ledger } = this.runHistory;
    const isCommitted =
      index <= ledger.lastIndex &&
      mix(ledger.prefixAt(index - 1), crcOf(entry)) === ledger.prefixAt(index);
    const isIntact = native.crc32(record, 4, record.length, 0) === crcOf(entry);
    if (isCommitted && isIntact) return;
    const what = isIntact ? 'is not the entry committed there' : "doesn't match its own checksum";
    throw new Violation(
      'S7',
      `${node.name} applies entry ${index} of term ${entry.term}, which ${what} ` +
        `(${record.length - ENTRY_HEADER_BYTES} bytes; committed up to ${ledger.lastIndex})`,
    );
  }

  private checkState(node: SimNode, index: number, reply: Reply): void {
    const { commands, replies } = this.runHistory;
    const words = commands[index]?.words ?? null;
    if (index === this.hashes.length) {
      const hash = node.machine!.hash();
      this.checkReference(node, index, words, hash);
      this.hashes.push(hash);
      return;
    }
    const isComparable = words !== null && reply !== SKIPPED && replies[index] !== UNKNOWN;
    if (isComparable && !agrees(replyText(reply), replies[index]!)) {
      throw new Violation(
        'S22',
        `${node.name} replies ${shownReply(replyText(reply))} to ${words.join(' ')} ` +
          `(entry ${index}), but another node replied ${shownReply(replies[index]!)}`,
      );
    }
    this.checkHash(node, 'S22', index);
  }

  private checkHash(node: SimNode, invariant: 'S21' | 'S22', index: number): void {
    const hash = node.machine!.hash();
    if (hash === this.hashes[index]) return;
    throw new Violation(
      invariant,
      `after entry ${index}, the state of ${node.name} has the hash ${hash}, but on another ` +
        `node it was ${this.hashes[index]}`,
    );
  }

  private checkReference(
    node: SimNode,
    index: number,
    words: readonly string[] | null,
    hash: number,
  ): void {
    const { expected, isReferenceComplete, reference, replies } = this.runHistory;
    const text = replies[index]!;
    if (expected !== UNKNOWN && !agrees(text, expected)) {
      throw new Violation(
        'S22',
        `${node.name} replies ${shownReply(text)} to ${words?.join(' ')} (entry ${index}), but the ` +
          `reference machine replies ${shownReply(expected)}`,
      );
    }
    if (index % HASH_EVERY !== 0 || !isReferenceComplete) return;
    if (hash === reference.hash(node.machine!.partsDigest)) return;
    throw new Violation(
      'S22',
      `after entry ${index}, the state of ${node.name} has the hash ${hash}, but the reference ` +
        `machine's is ${reference.hash(node.machine!.partsDigest)}`,
    );
  }
}
