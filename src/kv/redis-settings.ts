import { byteString, bytesOf } from '../base/bytes/bytes.ts';

/** Settings of Redis that the cluster only stores, with Redis's defaults. Clients can set them, so that
 *  scripts that configure Redis also work with DKVS. Only those of SLOWLOG have an effect. */
const WITHOUT_EFFECT: ReadonlyMap<string, string> = new Map([
  ['active-defrag-cycle-max', '25'],
  ['active-defrag-cycle-min', '1'],
  ['active-defrag-ignore-bytes', '104857600'],
  ['active-defrag-threshold-lower', '10'],
  ['active-defrag-threshold-upper', '100'],
  ['active-expire-effort', '1'],
  ['activedefrag', 'no'],
  ['activerehashing', 'yes'],
  ['auto-aof-rewrite-min-size', '67108864'],
  ['auto-aof-rewrite-percentage', '100'],
  ['busy-reply-threshold', '5000'],
  ['dynamic-hz', 'yes'],
  ['hash-max-listpack-entries', '512'],
  ['hash-max-listpack-value', '64'],
  ['hll-sparse-max-bytes', '3000'],
  ['hz', '10'],
  ['latency-monitor-threshold', '0'],
  ['latency-tracking', 'yes'],
  ['lazyfree-lazy-eviction', 'no'],
  ['lazyfree-lazy-expire', 'no'],
  ['lazyfree-lazy-server-del', 'no'],
  ['lazyfree-lazy-user-del', 'no'],
  ['lazyfree-lazy-user-flush', 'no'],
  ['list-compress-depth', '0'],
  ['list-max-listpack-size', '-2'],
  ['maxmemory-samples', '5'],
  ['no-appendfsync-on-rewrite', 'no'],
  ['rdbchecksum', 'yes'],
  ['rdbcompression', 'yes'],
  ['sanitize-dump-payload', 'no'],
  ['set-max-intset-entries', '512'],
  ['set-max-listpack-entries', '128'],
  ['set-max-listpack-value', '64'],
  ['slowlog-log-slower-than', '10000'],
  ['slowlog-max-len', '128'],
  ['stop-writes-on-bgsave-error', 'yes'],
  ['stream-node-max-bytes', '4096'],
  ['stream-node-max-entries', '100'],
  ['tcp-keepalive', '300'],
  ['zset-max-listpack-entries', '128'],
  ['zset-max-listpack-value', '64'],
]);

/** Settings of Redis with the only value that DKVS has. */
const FIXED: ReadonlyMap<string, string> = new Map([
  // Every write is in the log and synced before it is acknowledged.
  ['appendonly', 'yes'],
  ['appendfsync', 'always'],
  ['save', ''],
  ['cluster-enabled', 'yes'],
  // Until the cluster gets all of them (database-count.ts).
  ['databases', '1'],
  ['maxmemory-policy', 'noeviction'],
  ['requirepass', ''],
  // Until it is changed (idle-timeout.ts).
  ['timeout', '0'],
]);

/** Old names of settings, which Redis still accepts. */
const EARLIER = new Map([
  ['lua-time-limit', 'busy-reply-threshold'],
  ...[...WITHOUT_EFFECT.keys()]
    .filter((name) => /^(?:hash|list|zset).*listpack/.test(name))
    .map((name) => [name.replace('listpack', 'ziplist'), name] as const),
]);

/**
 * Checks a CONFIG SET of a Redis setting that DKVS ignores.
 * @returns the name and value to store, or an explanation if the value isn't allowed
 */
export function settingWithoutEffect(
  name: string,
  value: string,
): { readonly name: string; readonly value: string } | string {
  const only = FIXED.get(name);
  if (only !== undefined) return only === value ? { name, value } : `DKVS always has '${only}'`;
  const known = EARLIER.get(name) ?? name;
  const before = WITHOUT_EFFECT.get(known);
  if (before === undefined) return 'DKVS has no such setting, or it is a flag of `dkvs serve`';
  const isSwitch = before === 'yes' || before === 'no';
  if (isSwitch && !/^(?:yes|no)$/i.test(value)) return "argument must be 'yes' or 'no'";
  if (!isSwitch && !/^-?\d{1,18}(?:[kmg]b?)?$/i.test(value)) return 'argument must be a number';
  return { name: known, value: value.toLowerCase() };
}

/** The values that clients have set with CONFIG SET, by name. Snapshots store them as lines of text. */
export type ChangedSettings = ReadonlyMap<string, string>;

export const encodeSettings = (changed: ChangedSettings): Uint8Array =>
  bytesOf(Array.from(changed, ([name, value]) => `${name} ${value}`).join('\n'));

export const decodeSettings = (bytes: Uint8Array): ChangedSettings =>
  new Map(
    (bytes.length === 0 ? [] : byteString(bytes).split('\n')).map((line) => {
      const [name = '', value = ''] = line.split(' ');
      return [name, value];
    }),
  );

/** Each entry keeps a whole key. CONFIG SET accepts more, as Redis and released versions do. */
const SLOWLOG_ENTRIES_MAX = 1024;

/** The values in effect, which `CONFIG GET` shows, also under their earlier names. */
export function shownSettings(changed: ChangedSettings): readonly (readonly [string, string])[] {
  const all = new Map([...WITHOUT_EFFECT, ...FIXED, ...changed]);
  const entries = Number.parseInt(all.get('slowlog-max-len')!, 10);
  all.set('slowlog-max-len', `${Math.max(0, Math.min(entries, SLOWLOG_ENTRIES_MAX))}`);
  return [...all, ...Array.from(EARLIER, ([name, now]) => [name, all.get(now)!] as const)];
}
