import { ByteReader, ByteWriter, byteString, bytesOf } from '../../base/bytes/bytes.ts';
import { sha1Hex } from '../../base/bytes/sha1.ts';
import { loopStep } from '../../base/long-loops.ts';
import { ChannelPattern } from '../commands/channel-pattern.ts';
import { mix, murmur3 } from '../murmur3.ts';
import type { Work } from '../work.ts';

/** A longer name of a channel is stored as its SHA-1, which is longer than this. */
const NAME_CHARS_MAX = 39;
/** How many characters of patterns are checked for one unit of work. */
const CHARS_PER_UNIT = 64;

const MARKS = { channel: 'c', shard: 's', pattern: 'p' } as const;

/** The name under which the subscribers of a channel or pattern are counted. */
export function audienceName(kind: keyof typeof MARKS, name: string): string {
  const isKept = kind === 'pattern' || name.length <= NAME_CHARS_MAX;
  return MARKS[kind] + (isKept ? name : sha1Hex(bytesOf(name)));
}

const shareOf = (audience: string, count: number): number =>
  count === 0 ? 0 : mix(murmur3(bytesOf(audience), 0, audience.length, 8), count);

/**
 * How many subscribers the leader has for each channel and pattern. A script can store the reply to its
 * PUBLISH, so all nodes need the same number. The leader updates these counts just before it appends a
 * script (service/messages/count-entries.ts). Nothing else reads them, so they may be old in between.
 */
export class SubscriberCounts {
  /** A hash of all counts; 0 if there are none. */
  digest = 0;
  /** By `audienceName`. No count is 0. */
  private readonly counts = new Map<string, number>();
  /** For each pattern's `audienceName`, the text before its first special character. A compiled pattern
   *  would take 20 times its length, so it isn't kept. */
  private readonly prefixes = new Map<string, string>();

  get isEmpty(): boolean {
    return this.counts.size === 0;
  }

  set(audience: string, count: number): void {
    const { counts, prefixes } = this;
    const before = shareOf(audience, counts.get(audience) ?? 0);
    this.digest = (this.digest - before + shareOf(audience, count)) | 0;
    if (count === 0) {
      counts.delete(audience);
      prefixes.delete(audience);
      return;
    }
    counts.set(audience, count);
    if (audience[0] === MARKS.pattern) prefixes.set(audience, /^p([^*?[\\]*)/.exec(audience)![1]!);
  }

  clear(): void {
    this.counts.clear();
    this.prefixes.clear();
    this.digest = 0;
  }

  /** How many clients get a message. Its work counts against no limit, as that of delivering doesn't. */
  receiversOf(channel: string, isSharded: boolean, work: Work): number {
    const { counts } = this;
    if (counts.size === 0) return 0;
    let receivers = counts.get(audienceName(isSharded ? 'shard' : 'channel', channel)) ?? 0;
    if (isSharded) return receivers;
    for (const [audience, prefix] of this.prefixes) {
      loopStep();
      work.spendOnThisNode(audience.length / CHARS_PER_UNIT);
      if (!channel.startsWith(prefix)) continue;
      if (new ChannelPattern(audience.slice(1)).matches(channel) === true)
        receivers += counts.get(audience)!;
    }
    return receivers;
  }

  /** For a snapshot: (count u32 · length u32 · `audienceName`)* */
  encode(): Uint8Array {
    const writer = new ByteWriter();
    for (const [audience, count] of this.counts)
      writer.u32(count).u32(audience.length).rawText(audience);
    return writer.view();
  }

  /** @returns null if the bytes are malformed */
  static decode(bytes: Uint8Array): SubscriberCounts | null {
    const counts = new SubscriberCounts();
    const reader = new ByteReader(bytes);
    while (reader.ok && reader.remaining > 0) {
      const count = reader.u32();
      counts.set(byteString(reader.slice(reader.u32())), count);
    }
    return reader.ok ? counts : null;
  }
}
