// Applies the small patches of test/mutants without git, which neither a build nor a test must need.

/**
 * @param {string} text a unified diff, perhaps after other text
 * @returns {{ path: string, hunks: { before: string, after: string }[] }[]} by changed file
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
          return { before: without('+'), after: without('-') };
        });
      return { path, hunks };
    });
}

/** @throws if the lines that a hunk names aren't there, or are there twice */
export function patched(source, hunks) {
  return hunks.reduce((text, { before, after }) => {
    const at = text.indexOf(before);
    if (at < 0 || text.indexOf(before, at + 1) >= 0) {
      throw new Error(`a patch no longer fits; it looks for:\n${before}`);
    }
    return text.slice(0, at) + after + text.slice(at + before.length);
  }, source);
}
