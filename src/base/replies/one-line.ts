import { byteString, bytesOf } from '../bytes/bytes.ts';

const CR = 0x0d;
const LF = 0x0a;
const SPACE = 0x20;

/**
 * Replaces the line ends in a byte string with spaces, because a status or an error has only one line. A
 * client chooses the text, and `String.replace` would take over 30 bytes of heap for each line end.
 */
export function oneLine(text: string): string {
  if (!text.includes('\n') && !text.includes('\r')) return text;
  const bytes = bytesOf(text);
  for (let i = 0; i < bytes.length; i++) if (bytes[i] === CR || bytes[i] === LF) bytes[i] = SPACE;
  return byteString(bytes);
}
