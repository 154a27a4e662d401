import { byteString } from '../../base/bytes/bytes.ts';
import type { WallClock } from '../import/cluster-clock.ts';
import { type Found, placeOfKey } from '../import/found.ts';
import type { SizeLimits } from '../import/size-limits.ts';
import { MalformedInput, MORE, type Reading, type ReadingEach } from './byte-input.ts';
import { accepted, type Conversation } from './conversation.ts';
import { foundValue } from './found-value.ts';
import { RdbReader } from './rdb-reader.ts';
import { readHead, readReply, readRest } from './replies.ts';
import { clockDifferenceMs, type ExpiryQuestion, expiryQuestion } from './server-expiry.ts';
import { KEY_METADATA, skipKeyMetadata } from './unsupported-values.ts';
import { UnknownFormat } from './values.ts';

/** How many keys the server looks at for one SCAN. */
const SCAN_COUNT = 500;
/** The total size of the values that are requested at once. It is limited, because the server keeps
 *  unread replies in its memory. */
const ASKED_BYTES_MAX = 4 * 1024 * 1024;
/** The assumed size of a value if the server doesn't report it. */
const USUAL_BYTES = 64 * 1024;
/** A dumped value ends with the version of its format and a checksum. */
const TRAILER_BYTES = 10;

interface ScannedKey {
  readonly key: Uint8Array;
  /** The approximate size of the key's value. */
  readonly bytes: number;
}

/** Copies the keys of a server with SCAN and DUMP, which hosted services allow. Each key is as it was
 *  when it was read. */
export class ServerKeys {
  private readonly talk: Conversation;
  private readonly reader: RdbReader;
  private readonly isValkey: boolean;
  private readonly limits: SizeLimits;
  private readonly now: WallClock;
  private differenceMs = 0;

  /** @param now returns the time on the clock of the cluster that gets the keys */
  constructor(talk: Conversation, isValkey: boolean, limits: SizeLimits, now: WallClock) {
    this.talk = talk;
    this.reader = new RdbReader(talk.input, limits.valueBytesMax);
    this.isValkey = isValkey;
    this.limits = limits;
    this.now = now;
  }

  *found(): ReadingEach<Found> {
    const { talk, now } = this;
    this.differenceMs = yield* clockDifferenceMs(talk, now);
    let question: ExpiryQuestion | null = null;
    let cursor: string | Uint8Array = '0';
    do {
      const reply = accepted(yield* talk.ask('SCAN', cursor, 'COUNT', String(SCAN_COUNT)));
      const [next, keys] = reply as [Uint8Array, Uint8Array[]];
      cursor = next;
      if (keys.length === 0) continue;
      question ??= yield* expiryQuestion(talk, keys[0]!, now, this.differenceMs);
      yield* this.read(yield* this.measured(keys), question);
    } while (byteString(cursor) !== '0');
  }

  private *measured(keys: readonly Uint8Array[]): Reading<ScannedKey[]> {
    const replies = yield* this.talk.askAll(keys.map((key) => ['MEMORY', 'USAGE', key]));
    return keys.map((key, i) => {
      const bytes = replies[i];
      return { key, bytes: typeof bytes === 'number' ? bytes : USUAL_BYTES };
    });
  }

  /** Requests a batch of values, up to the size limit, and then reads the replies. */
  private *read(
    keys: readonly ScannedKey[],
    { command, originMs }: ExpiryQuestion,
  ): ReadingEach<Found> {
    for (let from = 0; from < keys.length;) {
      let to = from;
      for (let bytes = 0; to < keys.length && (to === from || bytes < ASKED_BYTES_MAX); to++)
        bytes += keys[to]!.bytes;
      const asked = keys.slice(from, to).map(({ key }) => key);
      // The transaction ensures that TTL and value are of the same moment.
      this.talk.send(asked.flatMap((key) => [['MULTI'], [command, key], ['DUMP', key], ['EXEC']]));
      const sinceMs = originMs();
      for (const key of asked) yield* this.value(key, sinceMs);
      from = to;
    }
  }

  /**
   * Reads the replies with one key's TTL and value.
   * @param originMs the time that the expiry time in the reply is relative to
   */
  private *value(key: Uint8Array, originMs: number): ReadingEach<Found> {
    const { input } = this.talk;
    for (let i = 0; i < 3; i++) accepted(yield* readReply(input));
    const outer = yield* readHead(input);
    if (outer.type !== '*') {
      accepted(yield* readRest(input, outer));
      throw new MalformedInput('it is not a reply to EXEC');
    }
    const expiryMs = Number(accepted(yield* readReply(input)));
    const head = yield* readHead(input);
    // The key was deleted after SCAN had returned it.
    if (head.type === '$' && head.text === '-1') return;
    if (head.type !== '$') {
      accepted(yield* readRest(input, head));
      throw new MalformedInput('it is not a reply to DUMP');
    }
    const end = input.position + Number(head.text);
    const isKnown = yield* this.payload(key, expiryMs < 0 ? null : originMs + expiryMs);
    if (input.position > end || (isKnown && input.position !== end - TRAILER_BYTES)) {
      throw new MalformedInput(`the value of ${placeOfKey(key)} has another length than it says`);
    }
    yield* input.skip(end - input.position + '\r\n'.length);
  }

  /**
   * Decodes the result of DUMP.
   * @returns false if the value has an unknown format, and so wasn't read to its end
   */
  private *payload(
    key: Uint8Array,
    expiresAtMs: number | null,
  ): Generator<Found | typeof MORE, boolean, void> {
    const { reader, isValkey, talk, limits } = this;
    let code = yield* talk.input.byte();
    if (code === KEY_METADATA) {
      yield* skipKeyMetadata(reader);
      code = yield* talk.input.byte();
    }
    try {
      for (const found of foundValue(reader, code, isValkey, { key, expiresAtMs }, limits))
        yield found === MORE ? found : withFieldsMoved(found, this.differenceMs);
      return true;
    } catch (error) {
      if (!(error instanceof UnknownFormat)) throw error;
      yield { place: placeOfKey(key), why: error.message, refusedKey: key };
      return false;
    }
  }
}

/** Shifts the expiry times of a hash's fields by the difference between two clocks. */
function withFieldsMoved(found: Found, byMs: number): Found {
  if (byMs === 0 || !('key' in found) || found.key.content.type !== 'hash') return found;
  const { content } = found.key;
  const expiries = content.expiries.map(({ field, expiresAtMs }) => ({
    field,
    expiresAtMs: Math.max(1, expiresAtMs + byMs),
  }));
  return { ...found, key: { ...found.key, content: { ...content, expiries } } };
}
