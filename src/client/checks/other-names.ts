/* What to write instead of the options that other libraries have. Names are compared in lower case and
 * without separators. */

const TTL = /expir|ttl|maxage|lifetime|^[ep]x(at)?$/;
const COMPARISON = /^(condition|if.*(eq|ne|match|rev.*|val.*)|guards?)$/;
const CONDITION = /^(if|onlyif|(set)?nx$|xx$|gt$|lt$|condition$|guards?$)/;

/** Other names, each with the options that do the same here. The first that a method has is suggested. */
const OPTIONS: readonly (readonly [RegExp, ...string[]])[] = [
  [/^keepttl$/, 'keepTtl'],
  [TTL, 'ttl'],
  [/^(set)?nx$|^(only)?if(absent|missing|new|notexists?)$/, 'ifAbsent'],
  [/^if(eq|val.*)$/, 'ifValue'],
  [CONDITION, 'ifRevision', 'guards'],
  [/^(jobid|deduplication)$/, 'id'],
  [/^db$/, 'database'],
  [/^username$/, 'user'],
  [/^(pass|auth(pass)?)$/, 'password'],
  [/^(ssl|secure|socket|usetls)$/, 'tls'],
  [/timeout|deadline/, 'timeout', 'deadlineMs', 'wait'],
];

const plain = (name: string): string => name.toLowerCase().replaceAll(/[-_]/g, '');

/** Whether an option compares the stored key with something, as `IFEQ` does. */
export const isComparison = (name: string): boolean => COMPARISON.test(plain(name));

/**
 * What to write instead of an unknown option, as a sentence and a space; empty if there is no advice.
 * @param known the options of the method
 */
export function adviceOn(given: unknown, known: readonly string[]): string {
  if (typeof given !== 'string') return '';
  const name = plain(given);
  const same = OPTIONS.flatMap(([other, ...ours]) => (other.test(name) ? ours : []));
  const option =
    known.find((one) => plain(one) === name) ?? same.find((one) => known.includes(one));
  if (option === 'ttl') return "Use ttl, as in { ttl: '30m' }. ";
  if (option !== undefined) return `Use ${option}. `;
  if (CONDITION.test(name))
    return 'For a condition, read the key in a transaction, and decide whether to write. ';
  return TTL.test(name) ? 'For an expiry, use the option ttl of set, or call expire. ' : '';
}
