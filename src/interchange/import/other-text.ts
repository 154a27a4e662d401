// Recognizes text that people import in place of JSON lines, by its first line.

export const LINE_FORMAT = 'one JSON object per line, such as {"key":"greeting","value":"hello"}';

const START_CHARS = 1000;

/** @returns what a file that begins with this invalid line seems to be; null if it may be JSON lines */
export function otherTextFormat(line: string): string | null {
  const start = line.trim().slice(0, START_CHARS);
  if (/^\[\s*($|[[\]{"\d-])/.test(start)) return 'a JSON array';
  if (start === '{') return 'a JSON object on several lines';
  if (start.startsWith('{')) return lacksKey(line) ? 'an ordinary JSON object' : null;
  // This is the end of a JSON line, whose start was cut off.
  if (/"\s*:.*\}$/.test(start)) return null;
  if (start.includes('\t')) return 'tab-separated text';
  return /[,;]/.test(start) ? 'CSV' : null;
}

function lacksKey(objectLine: string): boolean {
  try {
    const fields = JSON.parse(objectLine);
    return !('key' in fields || 'key64' in fields);
  } catch {
    return false;
  }
}
