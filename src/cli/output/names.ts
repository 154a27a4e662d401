import { bytesOf } from '../../base/bytes/bytes.ts';
import { quote } from '../../nodejs/quoting.ts';

// Names that clients have chosen, in the cells of a table.

/** A client's byte string as one word that can't control the terminal. */
export const word = (text: string): string =>
  /^[!#-~]+$/.test(text) ? text : quote(bytesOf(text));

/** The most columns that a text takes. East Asian characters and emoji take two. */
export const widthOf = (text: string): number =>
  [...text].reduce((sum, char) => sum + (char < '\u1100' || char === '…' ? 1 : 2), 0);

/** Shortens a text in its middle, because names often differ only at their ends. */
export function fitted(text: string, width: number): string {
  if (widthOf(text) <= width) return text;
  const chars = [...text];
  for (let kept = Math.min(width, chars.length) - 1; ; kept--) {
    const tail = chars.slice(chars.length - (kept >> 1));
    const shortened = [...chars.slice(0, kept - tail.length), '…', ...tail].join('');
    if (widthOf(shortened) <= width) return shortened;
  }
}
