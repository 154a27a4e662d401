// Splits the name of a key into *parts*: a word, and the separator after it. Every ASCII punctuation mark
// and the space are separators. An id becomes a `*`, so `user:17:cart` has the parts `user:`, `*:` and `cart`.
//
// These rules only recognize ids that are obvious from one name. Those that look like words, such as user
// names, are found by their number (name-tree.ts).

/** The part that stands for any rest of a name. */
export const ANY = '*';

/** A longer word is an id. */
const WORD_MAX = 32;

// The kinds of bytes, as bits.
const LOWER = 1;
const UPPER = 2;
const DIGIT = 4;
const SEPARATOR = 8;
/** A control character, or a byte that isn't valid UTF-8. */
const BINARY = 16;
const NOT_HEX = 32;
const LETTER_OR_DIGIT = LOWER | UPPER | DIGIT;

const KINDS = Uint8Array.from({ length: 256 }, (_, code) => {
  const char = String.fromCharCode(code);
  if (code < 0x20 || code >= 0x7f) return BINARY;
  if (/\d/.test(char)) return DIGIT;
  const kind = /[a-z]/.test(char) ? LOWER : /[A-Z]/.test(char) ? UPPER : SEPARATOR;
  return kind === SEPARATOR || /[a-f]/i.test(char) ? kind : kind | NOT_HEX;
});

/** The end of a text counts as binary. */
const kindAt = (text: string, at: number): number =>
  at < text.length ? KINDS[text.charCodeAt(at)]! : BINARY;

const UUID = /[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}/iy;
const UTF8_CHARACTER =
  /[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}/y;
/** A word that a random id hardly ever begins with. */
const PLAIN_WORD = /(?:[A-Z]?[a-z]{3,}|[A-Z]{4,})(?![A-Za-z\d])/y;
/** The separators that also occur within ids in Base64. */
const IN_BASE64 = '-_+/=';

/** @returns the end of the match at this position, or 0 */
function matchEnd(pattern: RegExp, name: string, at: number): number {
  pattern.lastIndex = at;
  return pattern.test(name) ? pattern.lastIndex : 0;
}

/** @returns the end of an id in Base64 or a similar alphabet at this position, or 0 */
function base64End(name: string, from: number): number {
  let [at, switches, lower, seen, previous] = [from, 0, 0, 0, 0];
  for (; at < name.length; at++) {
    const kind = kindAt(name, at) & LETTER_OR_DIGIT;
    if (kind === 0) {
      // The separator before an id also ends it, if a word follows.
      const isOwn = name[at] === name[from - 1] && matchEnd(PLAIN_WORD, name, at + 1) > 0;
      if (isOwn || !IN_BASE64.includes(name[at]!)) break;
    }
    if (kind !== 0 && previous !== 0 && kind !== previous) switches++;
    if (kind === LOWER) lower++;
    seen |= kind;
    previous = kind;
  }
  const length = at - from;
  const isMixed = (seen & LOWER) !== 0 && (seen & UPPER) !== 0 && lower < 0.7 * length;
  const isRandom = isMixed && length >= (seen & DIGIT ? 8 : 16) && 3 * switches >= length;
  return isRandom && matchEnd(PLAIN_WORD, name, from) === 0 ? at : 0;
}

/** Reads the parts of one name after the other. A survey reuses it for millions of names. */
export class NameReader {
  private name = '';
  private at = 0;

  begin(name: string): void {
    this.name = name;
    this.at = 0;
  }

  /** @returns `ANY` after the last part, or if the rest of the name is an id */
  next(): string {
    const { at: from, name } = this;
    if (from >= name.length) return ANY;
    // Binary names often begin with a byte for the kind of record.
    if (from === 0 && name.charCodeAt(0) < 0x20) return name[this.at++]!;
    let [end, seen, numbers, numberFrom] = [from, 0, 0, from];
    for (;;) {
      const kind = kindAt(name, end);
      if (kind & LETTER_OR_DIGIT) {
        if (kind !== DIGIT) numberFrom = end + 1;
        else if (numberFrom === end) numbers++;
        seen |= kind;
        end++;
        continue;
      }
      const after = kind === BINARY && end < name.length && matchEnd(UTF8_CHARACTER, name, end);
      if (!after) break;
      seen |= LOWER | NOT_HEX;
      end = numberFrom = after;
    }
    const length = end - from;
    const isHex = (seen & NOT_HEX) === 0;
    const isPlain = length >= 3 && (seen & (UPPER | DIGIT)) === 0;
    const isId =
      length > WORD_MAX ||
      (length > 0 && numberFrom === from) ||
      (isHex && length >= 8) ||
      (numbers >= 2 && length >= 6);
    const idEnd =
      (isHex && length === 8 && matchEnd(UUID, name, from)) ||
      (!isPlain && name.length - from >= 8 && base64End(name, from)) ||
      (isId ? end : 0);
    const wordEnd = idEnd || end;
    if (kindAt(name, wordEnd) === SEPARATOR) {
      this.at = wordEnd + 1;
      return idEnd === 0 ? name.slice(from, this.at) : ANY + name[wordEnd];
    }
    // The name ends here, or continues with binary bytes.
    this.at = name.length;
    if (idEnd > 0 || (end < name.length && length < 3)) return ANY;
    return numberFrom === name.length ? name.slice(from) : name.slice(from, numberFrom) + ANY;
  }
}

/**
 * The *family* of a part is the next more general one: `app*:` for `app7:`, and `*:` for `app*:` or `cart:`.
 * @returns null if the part has no word
 */
export function familyOf(part: string): string | null {
  let end = 0;
  while (end < part.length && kindAt(part, end) !== SEPARATOR) end++;
  if (end === 0) return null;
  if (part[end] === ANY) return part.slice(end);
  let stem = end;
  while (stem > 0 && kindAt(part, stem - 1) === DIGIT) stem--;
  return part.slice(0, stem < end ? stem : 0) + ANY + part.slice(end);
}

/** Whether a part can be followed by another one. */
export const isOpen = (part: string): boolean =>
  kindAt(part, part.length - 1) === SEPARATOR || part < ' ';

/** Whether a part is very unlikely to be the beginning of a random id. */
export const isPlainWord = (part: string): boolean => matchEnd(PLAIN_WORD, part, 0) > 0;
