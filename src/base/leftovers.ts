/** Names the counts that should be 0 at rest, but aren't. The simulator and tests look for leaks with
 *  it. */
export const leftoversOf = (counts: Readonly<Record<string, number>>): string[] =>
  Object.entries(counts).flatMap(([name, count]) => (count === 0 ? [] : `${name}: ${count}`));
