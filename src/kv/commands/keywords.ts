const LOWER_A = 0x61;
const LOWER_Z = 0x7a;
const CASE_BIT = 0x20;

/** Whether `bytes` is `word` in upper, lower or mixed case. @param word in lower case, ASCII */
export function isWord(bytes: Uint8Array, word: string): boolean {
  if (bytes.length !== word.length) return false;
  for (let i = 0; i < word.length; i++) {
    if (lowerCase(bytes[i]!) !== word.charCodeAt(i)) return false;
  }
  return true;
}

/** Converts an ASCII letter to lower case, and returns any other byte unchanged. */
export function lowerCase(byte: number): number {
  const lower = byte | CASE_BIT;
  return lower >= LOWER_A && lower <= LOWER_Z ? lower : byte;
}
