import { byteString, EMPTY_BYTES } from '../../../base/bytes/bytes.ts';
import { type Int64, parseInt64 } from '../../../base/numbers/int64.ts';
import { array, bulk, type ErrorReply, error, type Reply } from '../../../base/replies/reply.ts';
import type { Element } from '../../collections/element.ts';
import { fieldsIn, idTextIn, Stream } from '../../collections/streams/stream.ts';
import { HALF_MAX, ID_MAX, parseId, type StreamId } from '../../collections/streams/stream-id.ts';
import { ValueType } from '../../collections/value-type.ts';
import type { CommandContext } from '../../command-context.ts';
import { notAnInteger } from '../errors.ts';
import { isWord } from '../keywords.ts';

/** What the commands on streams have in common. IDs are in the log as the client has written them. */

export const invalidId = error('ERR Invalid stream ID specified as stream command argument');
const badStart = error('ERR invalid start ID for the interval');
const badEnd = error('ERR invalid end ID for the interval');
const twoTrims = error(
  'ERR syntax error, MAXLEN and MINID options at the same time are not compatible',
);
const negativeLength = error('ERR The MAXLEN argument must be >= 0.');
const negativeLimit = error('ERR The LIMIT argument must be >= 0.');
const limitWithoutTrim = error(
  'ERR syntax error, LIMIT cannot be used without specifying a trimming strategy',
);
const limitWithoutTilde = error(
  'ERR syntax error, LIMIT cannot be used without the special ~ option',
);

/** Approximate trimming ("~") removes at most this many entries at once, unless the client gives a
 *  LIMIT. */
const TRIM_MAX = 10_000;

export const streamCommand = { group: 'stream', featureLevel: 7, exits: [] } as const;

export const streamOf = (state: CommandContext, key: Uint8Array): Stream =>
  new Stream(state.treeContext, state.elements(key));

/** Opens the stream of a key for changes, which count only once the stream is stored. */
export const openStream = (state: CommandContext, key: Uint8Array): Stream =>
  new Stream(state.treeContext, state.openElements(key));

export const storeStream = (state: CommandContext, key: Uint8Array, stream: Stream): void =>
  state.saveCollection(key, ValueType.Stream, stream.save());

/** Whether the text consists of exactly this character. */
export const isSign = (text: Uint8Array, sign: string): boolean =>
  text.length === 1 && text[0] === sign.charCodeAt(0);

/** Converts to a number, at most the greatest safe integer. */
export const safe = (value: Int64): number => Math.min(Number(value), Number.MAX_SAFE_INTEGER);

/** Parses IDs; null if one of the texts isn't an ID. */
export function parseIds(texts: readonly Uint8Array[]): readonly StreamId[] | null {
  const ids: StreamId[] = [];
  for (const text of texts) {
    const id = parseId(text);
    if (id === null) return null;
    ids.push(id);
  }
  return ids;
}

export interface IdRange {
  readonly start: StreamId;
  readonly end: StreamId;
}

/**
 * Parses one end of a range: "-", "+", an ID, or "(" before an ID that is excluded.
 * @param open the error for an excluded ID that has no neighbour
 */
function parseLimit(text: Uint8Array, isStart: boolean, open: ErrorReply): StreamId | ErrorReply {
  if (isSign(text, '-')) return 0n;
  if (isSign(text, '+')) return ID_MAX;
  const isOpen = text.length > 1 && text[0] === 0x28;
  const id = parseId(isOpen ? text.subarray(1) : text, isStart ? 0n : HALF_MAX);
  if (id === null) return invalidId;
  if (!isOpen) return id;
  if (id === (isStart ? ID_MAX : 0n)) return open;
  return isStart ? id + 1n : id - 1n;
}

export const parseStart = (text: Uint8Array): StreamId | ErrorReply =>
  parseLimit(text, true, badStart);

export function parseRange(start: Uint8Array, end: Uint8Array): IdRange | ErrorReply {
  const from = parseStart(start);
  if (typeof from !== 'bigint') return from;
  const to = parseLimit(end, false, badEnd);
  return typeof to === 'bigint' ? { start: from, end: to } : to;
}

/** What a deletion does with entries that groups have still to acknowledge. */
export interface References {
  /** DELREF: deleted entries are also removed from the pending entries of all groups. */
  readonly removesPending: boolean;
  /** ACKED: an entry is only deleted if every group has received and acknowledged it. */
  readonly onlyAcknowledged: boolean;
}

export const referenceFields = { removesPending: 'flag', onlyAcknowledged: 'flag' } as const;

/** @returns null if the word isn't KEEPREF, DELREF or ACKED */
export function parseReferences(word: Uint8Array): References | null {
  const [removesPending, onlyAcknowledged] = [isWord(word, 'delref'), isWord(word, 'acked')];
  if (!removesPending && !onlyAcknowledged && !isWord(word, 'keepref')) return null;
  return { removesPending, onlyAcknowledged };
}

export const KEEPREF: References = { removesPending: false, onlyAcknowledged: false };

/** The trimming options of XADD and XTRIM, which say how many of the oldest entries are removed. */
export interface Trimming extends References {
  /** MAXLEN: how many entries may stay; -1 means no limit. */
  readonly lengthMax: Int64;
  /** MINID: the lowest ID that may stay; empty means no limit. */
  readonly idMin: Uint8Array;
  /** LIMIT: how many entries one command may remove; 0 means no limit. */
  readonly countMax: number;
}

export const trimmingFields = {
  lengthMax: 'i64',
  idMin: 'bytes',
  countMax: 'u64',
  ...referenceFields,
} as const;

/**
 * Parses the trimming options of XADD and XTRIM, from args[2] on.
 * @param other is called with any other option, and returns false if the options end there
 * @returns the trimming options, and the position at which the options end
 */
export function parseTrimming(
  args: readonly Uint8Array[],
  other: (word: Uint8Array) => boolean,
): { readonly trimming: Trimming; readonly end: number } | ErrorReply {
  let lengthMax: Int64 = -1;
  let idMin: Uint8Array = EMPTY_BYTES;
  let limit: number | null = null;
  let references: References | null = null;
  let isAbout = false;
  let trims = false;
  let i = 2;
  for (; i < args.length; i++) {
    const option = args[i]!;
    const next = args[i + 1];
    const isLength = isWord(option, 'maxlen');
    if (next !== undefined && (isLength || isWord(option, 'minid'))) {
      if (trims) return twoTrims;
      trims = true;
      isAbout = isSign(next, '~');
      const hasSign = i + 2 < args.length && (isAbout || isSign(next, '='));
      isAbout &&= hasSign;
      i += hasSign ? 2 : 1;
      const operand = args[i]!;
      if (isLength) {
        const length = parseInt64(byteString(operand));
        if (length === null) return notAnInteger;
        if (length < 0) return negativeLength;
        lengthMax = length;
      } else if (parseId(operand) === null) return invalidId;
      else idMin = operand;
    } else if (next !== undefined && isWord(option, 'limit')) {
      const value = parseInt64(byteString(next));
      if (value === null) return notAnInteger;
      if (value < 0) return negativeLimit;
      limit = safe(value);
      i++;
    } else if (references === null && parseReferences(option) !== null) {
      references = parseReferences(option);
    } else if (!other(option)) break;
  }
  if (limit !== null && limit > 0 && !trims) return limitWithoutTrim;
  if (limit !== null && !isAbout) return limitWithoutTilde;
  const countMax = limit ?? (isAbout ? TRIM_MAX : 0);
  const { removesPending, onlyAcknowledged } = references ?? KEEPREF;
  return { trimming: { lengthMax, idMin, countMax, removesPending, onlyAcknowledged }, end: i };
}

/** An entry as replies have it: its ID, and then its fields and values. */
export const entryReply = (entry: Element): Reply =>
  array([bulk(idTextIn(entry)), array(fieldsIn(entry).map(bulk))]);
