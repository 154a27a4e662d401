import { isUtf8 } from 'node:buffer';
import { concatBytes } from '../../base/bytes/bytes.ts';
import { utf8Encode } from '../../base/bytes/utf8.ts';

/**
 * A terminal that isn't set to UTF-8 sends bytes that aren't valid text. The line editor keeps each
 * as half a surrogate pair, 0xE9 as U+DCE9, so that the command is sent with the original bytes.
 */
const ESCAPE = 0xdc00;

/** Decodes typed input, piece by piece. */
export class TypedDecoder {
  /** The start of a character whose other bytes haven't arrived yet. */
  private rest: Uint8Array = new Uint8Array(0);

  decode(piece: Uint8Array): string {
    const bytes = Buffer.from(concatBytes([this.rest, piece]));
    this.rest = new Uint8Array(0);
    if (isUtf8(bytes)) return bytes.toString();
    let text = '';
    for (let at = 0; at < bytes.length; ) {
      const lead = bytes[at]!;
      const length = lead < 0x80 ? 1 : lead < 0xe0 ? 2 : lead < 0xf0 ? 3 : 4;
      const char = bytes.subarray(at, at + length);
      const isOpen = lead >= 0xc2 && lead <= 0xf4 && char.length < length;
      if (isOpen && char.subarray(1).every((byte) => byte >> 6 === 0b10)) {
        this.rest = char;
        return text;
      }
      if (isUtf8(char)) {
        text += char.toString();
        at += length;
      } else {
        text += String.fromCharCode(ESCAPE + lead);
        at++;
      }
    }
    return text;
  }
}

export function hasTypedBytes(text: string): boolean {
  return /[\udc80-\udcff]/u.test(text);
}

export function typedBytes(text: string): Uint8Array {
  if (!hasTypedBytes(text)) return utf8Encode(text);
  return concatBytes(
    text.split(/([\udc80-\udcff])/u).map((part) => {
      return hasTypedBytes(part) ? Uint8Array.of(part.charCodeAt(0) - ESCAPE) : utf8Encode(part);
    }),
  );
}
