// Shrinks a source map to the detail that stack traces need. esbuild maps each token, which takes more
// space than the code.

const DIGITS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/';
const VALUES = new Map([...DIGITS].map((digit, value) => [digit, value]));

/**
 * Keeps only the mappings at which the line changes. Each position then maps to the start of its line in
 * the source.
 * @param {string} text a source map
 */
export function lineMap(text) {
  const map = JSON.parse(text);
  // All numbers are differences, so those of dropped mappings are added to the next one that is kept.
  const lines = map.mappings.split(';').map((segments) => {
    const kept = [];
    let columns = 0;
    for (const segment of segments === '' ? [] : segments.split(',')) {
      const [column, source, line] = decode(segment);
      columns += column;
      if (source === undefined || (source === 0 && line === 0 && kept.length > 0)) continue;
      kept.push([columns, source, line, 0].map(encode).join(''));
      columns = 0;
    }
    return kept.join(',');
  });
  return JSON.stringify({ ...map, names: [], mappings: lines.join(';') });
}

/** Reads numbers in Base64 VLQ: five bits per digit, and the sign in the lowest bit. */
function decode(segment) {
  const numbers = [];
  let bits = 0;
  let shift = 0;
  for (const digit of segment) {
    const value = VALUES.get(digit);
    bits |= (value & 31) << shift;
    shift += 5;
    if (value >= 32) continue;
    numbers.push(bits & 1 ? -(bits >> 1) : bits >> 1);
    bits = 0;
    shift = 0;
  }
  return numbers;
}

function encode(number) {
  let bits = number < 0 ? (-number << 1) | 1 : number << 1;
  let text = '';
  for (; bits >= 32; bits >>= 5) text += DIGITS[32 | (bits & 31)];
  return text + DIGITS[bits];
}
