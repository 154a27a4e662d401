// Applies the small patches of test/mutants without git, which neither a build nor a test must need.

/**
 * @param {string} text a unified diff, perhaps after other text
 * @returns {{ path: string, hunks: { before: string, after: string, lines: string[] }[] }[]} by file
 */
export function readPatch(text) {
  return text
    .split(/^--- /m)
    .slice(1)
    .map((part) => {
      const path = /^\+\+\+ b\/(.+)$/m.exec(part)[1];
      const hunks = part
        .split(/^@@ .*$/m)
        .slice(1)
        .map((hunk) => {
          const lines = hunk.replace(/^\n/, '').replace(/\n$/, '').split('\n');
          const without = (sign) =>
            lines
              .filter((line) => line[0] !== sign)
              .map((line) => line.slice(1))
              .join('\n');
          return { before: without('+'), after: without('-'), lines };
        });
      return { path, hunks };
    });
}

/**
 * Only code is compared, so a patch still fits after comments or blank lines have changed. The lines that
 * a hunk replaces lose their comments.
 * @throws if the code that a hunk names isn't there, or is there twice
 */
export function patched(source, hunks) {
  return hunks.reduce((text, { before, after }) => {
    const places = placesOf(text, before);
    const [first, last] = [places[0], places.at(-1)];
    const planted = codeLines(after).map(({ line }) => line);
    return text
      .split('\n')
      .toSpliced(first, last - first + 1, ...planted)
      .join('\n');
  }, source);
}

/**
 * The lines of the source that a hunk covers, with their comments, and the lines that it adds.
 * @returns {{ sign: ' ' | '-' | '+', number: number | null, text: string }[]} an added line has no number
 * @throws as `patched` does
 */
export function changedLines(source, { before, lines }) {
  const all = source.split('\n');
  const places = placesOf(source, before);
  const shown = [];
  let at = places[0];
  for (const line of lines.filter((one) => !NO_CODE.test(one.slice(1)))) {
    if (line[0] === '+') {
      shown.push({ sign: '+', number: null, text: line.slice(1) });
      continue;
    }
    for (const place = places.shift(); at <= place; at++) {
      shown.push({ sign: at === place ? line[0] : ' ', number: at + 1, text: all[at] });
    }
  }
  return shown;
}

/** For each line of code in `before`, its index among the lines of `text`. */
function placesOf(text, before) {
  const [found, wanted] = [codeLines(text), codeLines(before)];
  const starts = [...found.keys()].filter((start) =>
    wanted.every(({ code }, i) => found[start + i]?.code === code),
  );
  if (starts.length !== 1) {
    throw new Error(
      `a patch fits in ${starts.length} places instead of one; it looks for:\n${before}`,
    );
  }
  return wanted.map((_, i) => found[starts[0] + i].at);
}

/** Tests each line alone, because a hunk may begin or end inside a comment. */
const NO_CODE = /^\s*($|\/\/|\/\*(?!.*\*\/\s*\S)|\*( |\/|$))/;

function codeLines(text) {
  return text
    .split('\n')
    .map((line, at) => ({ line, at, code: line.replace(/\s+\/\/ .*$/, '') }))
    .filter(({ line }) => !NO_CODE.test(line));
}
