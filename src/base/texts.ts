const UNITS = ['bytes', 'kB', 'MB', 'GB', 'TB'];

/** Formats a size for people, as in "512 bytes" or "1.2 MB". */
export function bytesText(bytes: number): string {
  let value = bytes;
  let unit = 0;
  while (value >= 1000 && unit < UNITS.length - 1) {
    value /= 1000;
    unit++;
  }
  return `${unit === 0 ? value : value.toFixed(value < 10 ? 1 : 0)} ${UNITS[unit]}`;
}

/** Formats a count with its noun in singular or plural, as in "1 key" or "2 keys". */
export const counted = (count: number, what: string, several: string = `${what}s`): string =>
  `${count} ${count === 1 ? what : several}`;

/** Joins items for a sentence, as in "n1, n2 and n3". */
export const listed = (items: readonly string[]): string =>
  items.join(', ').replace(/, ([^,]*)$/, ' and $1');

/** Joins the lines into one text, with a newline after each. */
export function linesText(lines: readonly string[]): string {
  return lines.map((line) => `${line}\n`).join('');
}
