import { byteString, EMPTY_BYTES } from '../../../base/bytes.ts';
import type { Address } from '../../../client/address.ts';
import { CliError, ExitCode } from '../../../host/exit.ts';
import { encodeRequests, type RequestWords } from '../../../protocol/resp/request-writer.ts';
import { type Found, placeOfKey } from '../found.ts';
import type { SizeLimits } from '../size-limits.ts';
import { type ByteInput, MalformedInput, type Reading, type ReadingEach } from './byte-input.ts';
import { foundValue } from './found-value.ts';
import { RdbReader } from './rdb-reader.ts';
import { readHead, readReply, readRest, ServerError, type ServerReply } from './replies.ts';
import { KEY_METADATA, skipKeyMetadata } from './unsupported-values.ts';
import { UnknownFormat } from './values.ts';

/** How many keys the server looks at for one SCAN. */
const SCAN_COUNT = 500;
/** The server keeps the replies that aren't read yet in its memory, so fewer large values are asked for
 *  at once. */
const ASKED_BYTES_MAX = 4 * 1024 * 1024;
/** The assumed size of a value if the server doesn't report it. */
const USUAL_BYTES = 64 * 1024;

interface ScannedKey {
  readonly key: Uint8Array;
  /** The approximate size of the key's value. */
  readonly bytes: number;
}

export interface Conversation {
  readonly input: ByteInput;
  send(requests: Uint8Array): void;
  readonly limits: SizeLimits;
  /** The time of the cluster, in ms since 1970. */
  now(): number;
}

/** Copies the keys of a server with SCAN and DUMP, which hosted services allow. Each key is as it was
 *  when it was read. */
export class ServerKeys {
  private readonly talk: Conversation;
  private readonly reader: RdbReader;
  private isValkey = false;
  /** The other masters, if the server is in a Redis Cluster. An address without a host has that of this
   *  server. */
  otherMasters: readonly Address[] = [];

  constructor(talk: Conversation) {
    this.talk = talk;
    this.reader = new RdbReader(talk.input, talk.limits.valueBytesMax);
  }

  /** @param login the requests that log in and choose the database */
  *found(login: readonly RequestWords[]): ReadingEach<Found> {
    for (const reply of yield* this.ask(login)) this.check(reply);
    const [information] = yield* this.ask([['INFO', 'server']]);
    const text = information instanceof Uint8Array ? byteString(information) : '';
    this.isValkey = /^valkey_version:/m.test(text);
    if (/^(redis|server)_mode:cluster/m.test(text)) this.otherMasters = yield* this.askMasters();
    let cursor: string | Uint8Array = '0';
    do {
      const [reply] = yield* this.ask([['SCAN', cursor, 'COUNT', String(SCAN_COUNT)]]);
      this.check(reply!);
      const [next, keys] = reply as [Uint8Array, Uint8Array[]];
      cursor = next;
      yield* this.read(yield* this.measured(keys));
    } while (byteString(cursor) !== '0');
  }

  private *askMasters(): Reading<readonly Address[]> {
    const [slots, self] = yield* this.ask([
      ['CLUSTER', 'SLOTS'],
      ['CLUSTER', 'MYID'],
    ]);
    this.check(slots!);
    this.check(self!);
    const masters = new Map<string, Address>();
    for (const [, , master] of slots as [
      number,
      number,
      [Uint8Array | null, number, Uint8Array],
    ][]) {
      const [host, port, id] = master;
      masters.set(byteString(id), { host: byteString(host ?? EMPTY_BYTES), port });
    }
    masters.delete(byteString(self as Uint8Array));
    return [...masters.values()];
  }

  private *ask(requests: readonly RequestWords[]): Reading<ServerReply[]> {
    if (requests.length === 0) return [];
    this.talk.send(encodeRequests(requests));
    const replies: ServerReply[] = [];
    while (replies.length < requests.length) replies.push(yield* readReply(this.talk.input));
    return replies;
  }

  private check(reply: ServerReply): void {
    if (!(reply instanceof ServerError)) return;
    throw new CliError(ExitCode.Other, `the Redis server refused: ${reply.text}`);
  }

  private *measured(keys: readonly Uint8Array[]): Reading<ScannedKey[]> {
    const replies = yield* this.ask(keys.map((key) => ['MEMORY', 'USAGE', key]));
    return keys.map((key, i) => {
      const bytes = replies[i];
      return { key, bytes: typeof bytes === 'number' ? bytes : USUAL_BYTES };
    });
  }

  /** Asks for as many values as fit, and then reads them. */
  private *read(keys: readonly ScannedKey[]): ReadingEach<Found> {
    for (let from = 0; from < keys.length; ) {
      let to = from;
      for (let bytes = 0; to < keys.length && (to === from || bytes < ASKED_BYTES_MAX); to++)
        bytes += keys[to]!.bytes;
      const asked = keys.slice(from, to).map(({ key }) => key);
      // The transaction ensures that TTL and value are of the same moment.
      const requests = asked.flatMap((key) => [['MULTI'], ['PTTL', key], ['DUMP', key], ['EXEC']]);
      this.talk.send(encodeRequests(requests));
      for (const key of asked) yield* this.value(key);
      from = to;
    }
  }

  private *value(key: Uint8Array): ReadingEach<Found> {
    const { input } = this.talk;
    for (let i = 0; i < 3; i++) this.check(yield* readReply(input));
    const outer = yield* readHead(input);
    if (outer.type !== '*') {
      this.check(yield* readRest(input, outer));
      throw new MalformedInput('it is no reply to EXEC');
    }
    const leftMs = yield* readReply(input);
    this.check(leftMs);
    const head = yield* readHead(input);
    // The key was deleted after SCAN had returned it.
    if (head.type === '$' && head.text === '-1') return;
    if (head.type !== '$') {
      this.check(yield* readRest(input, head));
      throw new MalformedInput('it is no reply to DUMP');
    }
    const end = input.position + Number(head.text);
    const expiresAtMs = Number(leftMs) < 0 ? null : Math.ceil(this.talk.now() + Number(leftMs));
    yield* this.payload(key, expiresAtMs);
    // The value is followed by the format's version, a checksum and CR LF, which are skipped.
    if (input.position > end) throw new MalformedInput('a value is longer than it should be');
    yield* input.skip(end - input.position + 2);
  }

  private *payload(key: Uint8Array, expiresAtMs: number | null): ReadingEach<Found> {
    const { reader, isValkey, talk } = this;
    let code = yield* talk.input.byte();
    if (code === KEY_METADATA) {
      yield* skipKeyMetadata(reader);
      code = yield* talk.input.byte();
    }
    try {
      yield* foundValue(reader, code, isValkey, { key, expiresAtMs }, talk.limits);
    } catch (error) {
      if (!(error instanceof UnknownFormat)) throw error;
      yield { place: placeOfKey(key), why: error.message, refusedKey: key };
    }
  }
}
