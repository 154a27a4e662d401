import type { Entry } from './collections.ts';
import { bulk, inCapitals, NIL, OK, type ReplyText, type Store } from './store.ts';

/**
 * A stream in the reference machine. It supports only what simulated clients do: they add entries,
 * perhaps with MAXLEN, and read them in consumer groups that begin at the start.
 */
export interface StreamModel {
  readonly last: Id;
  readonly added: number;
  readonly entries: readonly StreamEntry[];
  /** The consumer groups, in the order of their creation. */
  readonly groups: readonly GroupModel[];
}

type Id = readonly [ms: number, sequence: number];

interface StreamEntry {
  readonly id: Id;
  readonly fields: readonly string[];
}

interface GroupModel {
  readonly name: string;
  readonly last: Id;
  readonly read: number | null;
  /** The group's consumers, in the order of their creation. */
  readonly consumers: readonly ConsumerModel[];
  readonly pending: readonly PendingModel[];
}

interface ConsumerModel {
  readonly name: string;
  readonly seenMs: number;
  readonly activeMs: number | null;
}

interface PendingModel {
  readonly id: Id;
  readonly consumer: string;
  readonly deliveredMs: number;
}

const NEW: StreamModel = { last: [0, 0], added: 0, entries: [], groups: [] };

const isAfter = (a: Id, b: Id): boolean => a[0] > b[0] || (a[0] === b[0] && a[1] > b[1]);
const textOf = (id: Id): string => id.join('-');

/** Executes a command on a stream. @returns its reply; null for any other command */
export function replyAboutStream(store: Store, words: readonly string[]): ReplyText | null {
  const [command, ...others] = words.map((word, i) => (i === 0 ? inCapitals(word) : word));
  const { nowMs } = store;
  const key = { XGROUP: others[1], XREADGROUP: others[6] }[command!] ?? others[0]!;
  const stream = store.collection(key)?.stream ?? NEW;
  const change = (to: StreamModel) => store.change(key, 'stream', recordsOf(to), to);
  const changeGroup = (group: GroupModel) => {
    const groups = stream.groups.map((each) => (each.name === group.name ? group : each));
    change({ ...stream, groups });
  };
  switch (command) {
    case 'XADD': {
      // The arguments of XADD are `key MAXLEN length * field value …`.
      const [, , lengthMax, , ...fields] = others;
      const [ms, sequence] = stream.last;
      const id: Id = nowMs > ms ? [nowMs, 0] : [ms, sequence + 1];
      const entries = [...stream.entries, { id, fields }].slice(-Number(lengthMax));
      change({ ...stream, last: id, added: stream.added + 1, entries });
      return `$${textOf(id)}`;
    }
    case 'XLEN':
      return `:${stream.entries.length}`;
    case 'XGROUP': {
      // The arguments of XGROUP are `CREATE key group 0 MKSTREAM`.
      const name = others[2]!;
      if (stream.groups.some((group) => group.name === name)) return '-BUSYGROUP';
      const group = { name, last: [0, 0], read: null, consumers: [], pending: [] } as const;
      change({ ...stream, groups: [...stream.groups, group] });
      return OK;
    }
    case 'XREADGROUP': {
      // The arguments of XREADGROUP are `GROUP group consumer COUNT count STREAMS key >`.
      const [, name, consumer, , count] = others;
      const group = stream.groups.find((group) => group.name === name);
      if (group === undefined) return '-NOGROUP';
      const later = stream.entries.filter(({ id }) => isAfter(id, group.last));
      const found = later.slice(0, Number(count));
      const before = group.consumers.find((each) => each.name === consumer);
      const activeMs = found.length > 0 ? nowMs : (before?.activeMs ?? null);
      const now = { name: consumer!, seenMs: nowMs, activeMs };
      const consumers = before
        ? group.consumers.map((each) => (each === before ? now : each))
        : [...group.consumers, now];
      const pending = found.map(({ id }) => ({ id, consumer: consumer!, deliveredMs: nowMs }));
      const read = found.length > 0 ? stream.added - later.length + found.length : group.read;
      const last = found.at(-1)?.id ?? group.last;
      changeGroup({ ...group, consumers, pending: [...group.pending, ...pending], read, last });
      const shown = found.map(
        ({ id, fields }) => `[$${textOf(id)} [${fields.map(bulk).join(' ')}]]`,
      );
      return found.length === 0 ? NIL : `[[$${key} [${shown.join(' ')}]]]`;
    }
    case 'XACK': {
      const [, name, ...ids] = others;
      const group = stream.groups.find((group) => group.name === name);
      const left = group?.pending.filter(({ id }) => !ids.includes(textOf(id))) ?? [];
      const acknowledged = (group?.pending.length ?? 0) - left.length;
      if (acknowledged > 0) changeGroup({ ...group!, pending: left });
      return `:${acknowledged}`;
    }
    default:
      return null;
  }
}

/** Encodes the whole stream as the state stores it: as sorted records, grouped by kind. */
function recordsOf({ last, added, entries, groups }: StreamModel): readonly Entry[] {
  const header = idText(last) + idText([0, 0]) + numberText(added) + numberText(groups.length);
  const records: Entry[] = [['\0', header]];
  groups.forEach(({ name, last, read, consumers, pending }, i) => {
    const group = i + 1;
    const numberOf = (name: string) => consumers.findIndex((each) => each.name === name) + 1;
    const readText = numberText(read === null ? 0 : read + 1);
    const facts = numberText(group) + idText(last) + readText + numberText(consumers.length);
    records.push([`\x10${name}`, facts]);
    for (const { name, seenMs, activeMs } of consumers) {
      const number = numberText(numberOf(name));
      const times = numberText(seenMs) + numberText(activeMs === null ? 0 : activeMs + 1);
      records.push([kindText(2, numberText(group)) + name, number + times]);
      records.push([kindText(3, numberText(group)) + number, name]);
    }
    for (const { id, consumer, deliveredMs } of pending) {
      const number = numberText(numberOf(consumer));
      const delivery = number + numberText(deliveredMs) + numberText(1);
      records.push([kindText(4, numberText(group)) + idText(id), delivery]);
      records.push([kindText(5, numberText(group)) + number + idText(id), '']);
    }
  });
  for (const { id, fields } of entries) {
    records.push([kindText(6, idText(id)), packedFields(fields)]);
  }
  return records.sort(([a], [b]) => (a < b ? -1 : 1));
}

/**
 * Puts a record's kind into the high four bits of its first char. The low bits hold a number's length.
 */
const kindText = (kind: number, text: string): string =>
  String.fromCharCode(kind * 16 + text.charCodeAt(0)) + text.slice(1);

const idText = ([ms, sequence]: Id): string => numberText(ms) + numberText(sequence);

/** Encodes a number as its length in bytes, followed by these bytes, the highest first. */
function numberText(number: number): string {
  let text = '';
  for (let rest = number; rest > 0; rest = Math.floor(rest / 256)) {
    text = String.fromCharCode(rest % 256) + text;
  }
  return String.fromCharCode(text.length) + text;
}

/** Packs the fields of a stream entry. They are always short, so each length takes one char. */
function packedFields(fields: readonly string[]): string {
  let text = '';
  for (let i = 0; i < fields.length; i += 2) {
    const [name, value] = [fields[i]!, fields[i + 1]!];
    text += String.fromCharCode(name.length, 2 * value.length) + name + value;
  }
  return text;
}
