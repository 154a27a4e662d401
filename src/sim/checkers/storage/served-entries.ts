import { readU64 } from '../../../base/bytes/bytes.ts';
import { native } from '../../../base/bytes/native.ts';
import type { Entry } from '../../../base/log/entry.ts';
import { mix } from '../../../kv/murmur3.ts';
import type { AppendEntries, Message } from '../../../raft/messages.ts';
import { type SimNode, Violation } from '../../observer.ts';
import { Checker } from '../checker.ts';
import { crcOf } from '../run-history/log-model.ts';

const TERM_AT = 12;
const INDEX_AT = 20;

/**
 * D4, no unverified bytes are sent. Each entry in an AppendEntries, whether from memory or read
 * back from disk for a lagging follower, has an intact checksum, is the entry that the message says
 * it is, and equals what the leader has in its log there.
 *
 * Evidence: the bytes of each message as it leaves, and the leader's log. Entries that are read
 * back to be applied are checked in consensus/state-machines.ts (S7).
 */
export class ServedEntryChecker extends Checker {
  override sent(node: SimNode, message: Message): void {
    if (message.kind !== 'AppendEntries') return;
    let at: number = message.prevLogIndex;
    for (const entry of message.entries) {
      at++;
      const defect = this.defectOf(node, message, at, entry);
      if (defect === null) continue;
      throw new Violation(
        'D4',
        `${node.name} sends entry ${entry.index} of term ${entry.term} to node ${message.to}, ${defect}`,
      );
    }
  }

  private defectOf(node: SimNode, message: AppendEntries, at: number, entry: Entry): string | null {
    const { record } = entry;
    if (native.crc32(record, 4, record.length, 0) !== crcOf(entry)) {
      return 'which does not match its checksum';
    }
    const named = readU64(record, INDEX_AT);
    if (named !== at || entry.index !== at || readU64(record, TERM_AT) !== entry.term) {
      return `in place of entry ${at}; its record says ${named}`;
    }
    // The leader may have been deposed in the turn that sent this, and its log may have changed.
    if (!this.runHistory.isLeading(node, message.term)) return null;
    const { log } = this.runHistory.of(node);
    const isOwn = mix(log.prefixAt(at - 1), crcOf(entry)) === log.prefixAt(at);
    return isOwn ? null : 'which differs from the entry in its own log';
  }
}
