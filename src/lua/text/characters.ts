/** Tests for character classes of the C locale. Each takes a character code, and is false for NaN. */

export const isDigit = (code: number): boolean => code >= 0x30 && code <= 0x39;

export const isUpper = (code: number): boolean => code >= 0x41 && code <= 0x5a;

export const isLower = (code: number): boolean => code >= 0x61 && code <= 0x7a;

export const isLetter = (code: number): boolean => isUpper(code) || isLower(code);

export const isAlphanumeric = (code: number): boolean => isLetter(code) || isDigit(code);

export const isSpace = (code: number): boolean => code === 0x20 || (code >= 0x09 && code <= 0x0d);

export const isControl = (code: number): boolean => code < 0x20 || code === 0x7f;

export const isPunctuation = (code: number): boolean =>
  code > 0x20 && code < 0x7f && !isAlphanumeric(code);

export const isHexDigit = (code: number): boolean =>
  isDigit(code) || (code >= 0x41 && code <= 0x46) || (code >= 0x61 && code <= 0x66);

/** Whether a character can be part of a name, after its first character. */
export const isNamePart = (code: number): boolean => isAlphanumeric(code) || code === 0x5f;
