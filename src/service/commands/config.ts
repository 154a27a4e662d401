import { byteString } from '../../base/bytes/bytes.ts';
import { DATABASES, type Limits } from '../../base/limits.ts';
import { bulk, map, type Reply } from '../../base/replies/reply.ts';
import { formatKeyEvents } from '../../kv/changes/key-events.ts';
import { tooLong } from '../../protocol/errors.ts';
import type { ConnectionHandler, Services } from '../caller/client.ts';
import type { ClientProfile } from '../caller/client-profile.ts';
import { NamePattern, PATTERN_BYTES_MAX } from './name-pattern.ts';

type Setting = readonly [name: string, value: string];

/**
 * CONFIG GET. It returns the Redis settings that DKVS has a value for, under Redis's names, because some
 * tools read them first. It also returns the read level, and the node's limits at the cluster's feature
 * level (base/limits.ts).
 */
export const get: ConnectionHandler<'router' | 'sentinel'> = ({ profile }, services, args) => {
  const patterns: NamePattern[] = [];
  for (const arg of args.slice(2)) {
    if (arg.length > PATTERN_BYTES_MAX) return tooLong('pattern', arg.length, PATTERN_BYTES_MAX);
    patterns.push(new NamePattern(byteString(arg)));
  }
  const found: [Reply, Reply][] = [];
  for (const [name, value] of settings(services, profile)) {
    const match = patterns.find((pattern) => pattern.matches(name));
    // A name without wildcards is returned in the case in which it was sent.
    const isName = match?.text.toLowerCase() === name;
    if (match !== undefined) found.push([bulk(isName ? match.text : name), bulk(value)]);
  }
  return map(found);
};

function settings(
  { limits, machine, router, sentinel, view }: Services<'router' | 'sentinel'>,
  { redisMode }: ClientProfile,
): readonly Setting[] {
  const redis: Setting[] = [
    ['client-output-buffer-limit', outputLimits(limits)],
    ['maxclients', String(limits.clientsMax)],
    ['maxmemory', String(view.stats.dataBytesMax)],
    ['notify-keyspace-events', formatKeyEvents(machine.keyEvents)],
    ['port', String(view.self.port)],
    ['proto-max-bulk-len', String(limits.valueBytesMax)],
    ...machine.shownSettings,
  ];
  if (redisMode !== 'cluster') redis.push(['cluster-enabled', 'no']);
  if (sentinel?.port) redis.push(['sentinel-port', String(sentinel.port)]);
  return [...new Map(redis), ['reads', router.readLevel], ...shownLimits(limits)];
}

/** Naming the limits takes far longer than the rest of the command, and they never change. */
const limitSettings = new WeakMap<Limits, readonly Setting[]>();

function shownLimits(limits: Limits): readonly Setting[] {
  const shown = limitSettings.get(limits) ?? settingsOf(limits);
  limitSettings.set(limits, shown);
  return shown;
}

function settingsOf({ flushableDatabases, ...others }: Limits): readonly Setting[] {
  const allowFlushdb = [...Array(DATABASES).keys()]
    .filter((n) => (flushableDatabases >> n) & 1)
    .join();
  return Object.entries({ ...others, allowFlushdb })
    .filter(([, value]) => typeof value !== 'object')
    .map(([name, value]): Setting => [kebabCase(name), String(value)]);
}

/** The value of `client-output-buffer-limit`: a hard limit in bytes for each class of clients, and no
 *  soft limits. Followers have the class `slave`. */
const outputLimits = (limits: Limits): string =>
  `normal ${limits.clientsBytesMax} 0 0 slave ${limits.peerOutputBytesMax} 0 0 ` +
  `pubsub ${limits.subscriberOutputBytesMax} 0 0`;

/** Converts a name such as `keyBytesMax` to `key-bytes-max`. */
const kebabCase = (name: string): string =>
  name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
