import { utf8Decode } from '../base/bytes/utf8.ts';
import { ENTRY_HEADER_BYTES, type Entry, EntryType } from '../base/log/entry.ts';
import { type Command, decodeCommand } from '../kv/commands/command.ts';
import type { OwnEntry } from './own-entries.ts';

const TEXT_MAX = 16;
const texts = new WeakMap<Entry, string>();

/** What an entry of the log does, in a few characters: `x=1`. */
export function entryText(entry: Entry): string {
  let text = texts.get(entry);
  if (text === undefined) {
    text = textOf(entry);
    if (text.length > TEXT_MAX) text = `${text.slice(0, TEXT_MAX - 1)}…`;
    texts.set(entry, text);
  }
  return text;
}

const OWN_COMMANDS: Partial<Record<Command['kind'], OwnEntry>> = {
  tick: 'clock',
  timesettled: 'clock',
  timestep: 'clock',
  subscribercounts: 'subscribers',
  statecheck: 'check',
  outcome: 'outcome',
};

function textOf({ record, type }: Entry): string {
  switch (type) {
    case EntryType.Noop:
      return 'no-op' satisfies OwnEntry;
    case EntryType.Configuration:
      return 'config' satisfies OwnEntry;
    case EntryType.FeatureLevel:
      return 'level' satisfies OwnEntry;
    default: {
      const command = decodeCommand(record, ENTRY_HEADER_BYTES);
      if (typeof command === 'string') return 'command';
      return OWN_COMMANDS[command.kind] ?? commandText(command);
    }
  }
}

function commandText(command: Command): string {
  switch (command.kind) {
    case 'set':
    case 'setlease':
    case 'setex':
      return `${utf8Decode(command.key)}=${utf8Decode(command.value.subarray(0, 4 * TEXT_MAX))}`;
    case 'incrby':
      return `${utf8Decode(command.key)}${command.delta < 0 ? '' : '+'}${command.delta}`;
    case 'lpush':
      return `${command.atEnd ? 'rpush' : 'lpush'} ${utf8Decode(command.key)}`;
    case 'lpop':
      return `${command.atEnd ? 'rpop' : 'lpop'} ${utf8Decode(command.key)}`;
    default: {
      const key = 'key' in command && command.key instanceof Uint8Array ? command.key : null;
      return key === null ? command.kind : `${command.kind} ${utf8Decode(key)}`;
    }
  }
}
