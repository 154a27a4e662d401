import { byteString } from '../../../base/bytes/bytes.ts';
import { DATABASES } from '../../../base/limits.ts';
import { LEVEL_WITH } from '../../../base/log/feature-level.ts';
import { type ErrorReply, error, OK } from '../../../base/replies/reply.ts';
import { EARLIER_EVENTS, EVENTS_MAX, parseKeyEvents } from '../../changes/key-events.ts';
import { DATABASES_SETTING, databaseCountOf } from '../../database-count.ts';
import { rulesAt } from '../../earlier/levels.ts';
import { idleTimeoutMsOf, parseTimeout, TIMEOUT_SETTING } from '../../idle-timeout.ts';
import { decodeSettings, encodeSettings, settingWithoutEffect } from '../../redis-settings.ts';
import type { Rules } from '../../rules.ts';
import { parseScriptSteps, SCRIPT_STEPS_SETTING } from '../../script-steps.ts';
import { NO_KEYS } from '../command-info.ts';
import { defineCommand, defineOperation } from '../definition.ts';
import { fields } from '../encoding.ts';
import { wrongArity } from '../errors.ts';
import { isWord } from '../keywords.ts';

/** The cluster settings that clients can change with CONFIG SET. The error texts are those of Redis. */

/** Redis's units of memory: "k" is 1000 bytes, "kb" is 1024, and so on. */
const UNITS: ReadonlyMap<string, number> = new Map([
  ['', 1],
  ['b', 1],
  ['k', 1e3],
  ['kb', 2 ** 10],
  ['m', 1e6],
  ['mb', 2 ** 20],
  ['g', 1e9],
  ['gb', 2 ** 30],
]);

/** Parses a size such as "2gb" into bytes; null if the text isn't a size. */
export function parseMemory(text: string): number | null {
  const [, digits, unit] = /^(\d{1,20})([a-z]*)$/i.exec(text) ?? [];
  const factor = unit === undefined ? undefined : UNITS.get(unit.toLowerCase());
  if (factor === undefined) return null;
  const bytes = Number(digits) * factor;
  return Number.isSafeInteger(bytes) ? bytes : null;
}

const failed = (setting: string, why: string): ErrorReply =>
  error(`ERR CONFIG SET failed (possibly related to argument '${setting}') - ${why}`);

const SHOWN_MAX = 64;

export const configSet = defineCommand({
  name: 'config|set',
  syntax: 'CONFIG SET parameter value [parameter value ...]',
  summary: 'Changes settings of the whole cluster.',
  examples: ['config set maxmemory 2gb'],
  exits: [],
  access: 'none',
  flags: ['admin', 'noscript', 'loading', 'stale'],
  group: 'server',
  keys: NO_KEYS,
  remark:
    'Sets `maxmemory`, `notify-keyspace-events`, `script-steps-max`, `databases`, `timeout`, ' +
    "`slowlog-log-slower-than` and `slowlog-max-len`, for the whole cluster. Redis's tuning " +
    'settings, such as `hash-max-listpack-entries` and `hz`, are accepted without effect. ' +
    '`appendonly`, `save` and `maxmemory-policy` accept only their current values.\n\n' +
    '`maxmemory`, as in 2gb, counts the lengths of keys and values, plus 64 bytes per key. Above ' +
    'it, commands that would add data return an OOM error, but workers can take jobs. Nothing is ' +
    'evicted.\n\n' +
    '`timeout` closes clients that are idle for that many seconds, at nodes and gateways. ' +
    'Subscribers and blocked clients stay. The default is 0, which closes none.',
  featureLevel: 2,
  opcode: 90,
  encoding: fields({ dataBytesMax: 'u64' }),
  parse(args, { level }) {
    if (args.length % 2 === 1) return wrongArity('config|set');
    let dataBytesMax: number | null = null;
    let keyEvents: number | null = null;
    const others = new Map<string, string>();
    for (let i = 2; i < args.length; i += 2) {
      const text = byteString(args[i + 1]!);
      if (isWord(args[i]!, 'maxmemory')) {
        if (dataBytesMax !== null) return failed('maxmemory', 'duplicate parameter');
        dataBytesMax = parseMemory(text);
        if (dataBytesMax === null) return failed('maxmemory', 'argument must be a memory value');
      } else if (isWord(args[i]!, 'notify-keyspace-events')) {
        if (keyEvents !== null) return failed('notify-keyspace-events', 'duplicate parameter');
        keyEvents = parseKeyEvents(text);
        if (keyEvents === null) return failed('notify-keyspace-events', BAD_EVENTS);
      } else {
        const name = byteString(args[i]!.subarray(0, SHOWN_MAX)).toLowerCase();
        const setting = otherSetting(name, text, rulesAt(level));
        if (typeof setting === 'string')
          return failed(name, rulesAt(level).loginAdvice.get(name) ?? setting);
        if (others.has(setting.name)) return failed(name, 'duplicate parameter');
        others.set(setting.name, setting.value);
      }
    }
    const changesLimit = dataBytesMax !== null;
    const changesEvents = keyEvents !== null;
    if (others.size === 0 && !changesEvents) {
      return { kind: 'config|set', dataBytesMax: dataBytesMax! };
    }
    const changes = { changesLimit, dataBytesMax: dataBytesMax ?? 0, keyEvents: keyEvents ?? 0 };
    if (others.size === 0 && (changes.keyEvents & ~EARLIER_EVENTS) === 0) {
      return { kind: 'settings', ...changes };
    }
    const all = { ...changes, changesEvents, others: encodeSettings(others) };
    if (idleTimeoutMsOf(others) > 0) return { kind: 'settingsv5', ...all };
    if (databaseCountOf(others) > 1) return { kind: 'settingsv4', ...all };
    return others.has(SCRIPT_STEPS_SETTING)
      ? { kind: 'settingsv3', ...all }
      : { kind: 'newersettings', ...all };
  },
  apply(state, { dataBytesMax }) {
    state.cluster.update({ dataBytesMax });
    return OK;
  },
});

/**
 * Validates `databases`, `script-steps-max`, `timeout`, or a Redis setting that DKVS ignores.
 * @returns the name and value to store, or an explanation if the value isn't allowed
 */
function otherSetting(
  name: string,
  text: string,
  rules: Rules,
): ReturnType<typeof settingWithoutEffect> {
  if (name === DATABASES_SETTING && rules.databases)
    return ['1', `${DATABASES}`].includes(text)
      ? { name, value: text }
      : `DKVS has either 1 or ${DATABASES}`;
  if (name !== SCRIPT_STEPS_SETTING && name !== TIMEOUT_SETTING)
    return settingWithoutEffect(name, text);
  const number = name === TIMEOUT_SETTING ? parseTimeout(text) : parseScriptSteps(text);
  return typeof number === 'string' ? number : { name, value: String(number) };
}

const BAD_EVENTS = "Invalid event class character. Use 'Ag$lshzxeKEtmdnoc'.";

/** The log entry for a CONFIG SET of `maxmemory` or key events. The first release doesn't know it. */
export const settings = defineOperation({
  name: 'settings',
  examples: ['config set notify-keyspace-events KEA'],
  opcode: 91,
  encoding: fields({ changesLimit: 'flag', dataBytesMax: 'u64', keyEvents: 'u32' }),
  featureLevel: 3,
  changesSettings: true,
  apply(state, { changesLimit, dataBytesMax, keyEvents }) {
    if (changesLimit) state.cluster.update({ dataBytesMax });
    state.cluster.update({ keyEvents: keyEvents & EARLIER_EVENTS });
    return OK;
  },
});

/** The log entry for a CONFIG SET from feature level 7 on. It supports more key events, and the Redis
 *  settings that DKVS accepts but ignores. */
export const settingsV2 = defineOperation({
  name: 'newersettings',
  examples: ['config set notify-keyspace-events KEAo'],
  opcode: 92,
  encoding: fields({
    ...{ changesLimit: 'flag', dataBytesMax: 'u64', keyEvents: 'u32' },
    changesEvents: 'flag',
    others: 'rest',
  }),
  featureLevel: 7,
  changesSettings: true,
  apply(state, { changesLimit, dataBytesMax, changesEvents, keyEvents, others }) {
    const changed = new Map([...state.cluster.parts.settings, ...decodeSettings(others)]);
    if (databaseCountOf(changed) < state.cluster.databaseCount)
      return failed(DATABASES_SETTING, "the number of databases can't be lowered");
    if (changesLimit) state.cluster.update({ dataBytesMax });
    if (changesEvents) state.cluster.update({ keyEvents: keyEvents & EVENTS_MAX });
    if (others.length > 0) state.cluster.update({ settings: changed });
    return OK;
  },
});

/** The log entry for a CONFIG SET with `script-steps-max`. Older builds would store that setting, but
 *  ignore it. */
export const settingsV3 = defineOperation({
  name: 'settingsv3',
  examples: ['config set script-steps-max 100000000'],
  opcode: 93,
  encoding: settingsV2.encoding,
  featureLevel: 8,
  changesSettings: true,
  apply: settingsV2.apply,
});

/** The log entry for a CONFIG SET that gives the cluster all databases. */
export const settingsV4 = defineOperation({
  name: 'settingsv4',
  examples: ['config set databases 16'],
  opcode: 94,
  encoding: settingsV2.encoding,
  featureLevel: LEVEL_WITH.databases,
  changesSettings: true,
  apply: settingsV2.apply,
});

/** The log entry for a CONFIG SET with a `timeout` above 0. Older builds would store it, but ignore
 *  it. */
export const settingsV5 = defineOperation({
  name: 'settingsv5',
  examples: ['config set timeout 300'],
  opcode: 95,
  encoding: settingsV2.encoding,
  featureLevel: LEVEL_WITH.idleTimeout,
  changesSettings: true,
  apply: settingsV2.apply,
});
