import { LOGIN_ADVICE } from '../../base/redis-logins.ts';

/**
 * The number of insertions, deletions, replacements and swaps of neighbours that turn `a` into `b`.
 */
export function editDistance(a: string, b: string): number {
  let beforeLast: number[] = [];
  let last = Array.from({ length: b.length + 1 }, (_, j) => j);
  for (let i = 1; i <= a.length; i++) {
    const row = [i];
    for (let j = 1; j <= b.length; j++) {
      const replace = last[j - 1]! + (a[i - 1] === b[j - 1] ? 0 : 1);
      row[j] = Math.min(last[j]! + 1, row[j - 1]! + 1, replace);
      const isSwap = i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1];
      if (isSwap) row[j] = Math.min(row[j]!, beforeLast[j - 2]! + 1);
    }
    beforeLast = last;
    last = row;
  }
  return last[b.length]!;
}

/** The known word that is most similar, or null if none is similar enough. */
export function nearest(word: string, known: Iterable<string>): string | null {
  let best: string | null = null;
  let bestDistance = Math.max(1, Math.floor(word.length / 3)) + 1;
  for (const candidate of known) {
    const distance = editDistance(word.toLowerCase(), candidate.toLowerCase());
    if (distance < bestDistance) {
      best = candidate;
      bestDistance = distance;
    }
  }
  return best;
}

/** Settings of the whole cluster, which Redis also takes as flags and in its configuration file. */
const CLUSTER_SETTINGS = [
  'maxmemory',
  'notify-keyspace-events',
  'script-steps-max',
  'slowlog-log-slower-than',
  'slowlog-max-len',
];

/** What to use in place of the names that the previous release took. */
export const FORMER_NAMES: ReadonlyMap<string, string> = new Map([
  ['standalone-port', 'its name is --gateway-port, or DKVS_GATEWAY_PORT'],
  ['relayed', 'leave it out: it had no effect'],
  ['replace', 'it belongs to dkvs serve. In a local cluster, run: dkvs cluster replace NAME'],
]);

/** The hint for an unknown flag or setting; empty if there is none. */
export const unknownSettingHint = (name: string, known: Iterable<string>, prefix = ''): string =>
  CLUSTER_SETTINGS.includes(name)
    ? `it is a setting of the whole cluster. Set it once, while the cluster runs: dkvs config set ${name} VALUE`
    : (LOGIN_ADVICE.get(name) ?? FORMER_NAMES.get(name) ?? didYouMean(name, known, prefix));

/** Suggests the most similar known word, as in "did you mean `x`?". Returns an empty text if none is
 *  similar. */
export function didYouMean(word: string, known: Iterable<string>, prefix = ''): string {
  const found = nearest(word, known);
  return found === null ? '' : `did you mean \`${prefix}${found}\`?`;
}
