import { bytesOf } from '../../base/bytes/bytes.ts';
import { xxh3Hex } from '../../kv/commands/strings/xxh3.ts';
import { bulk, inCapitals, type ReplyText, type Store } from './store.ts';

// String commands that simulated clients don't send. Tests compare them with the real state machine.

/** Executes one of these string commands. @returns its reply; null for any other command */
export function replyAboutString(store: Store, words: readonly string[]): ReplyText | null {
  const [name = '', key = '', operand = '', value = ''] = words;
  const before = store.get(key) ?? '';
  const exists = (each: string) => store.get(each) !== undefined;
  switch (inCapitals(name)) {
    case 'SETNX':
    case 'MSETNX': {
      const pairs = words.slice(1);
      if (pairs.some((each, at) => at % 2 === 0 && exists(each))) return ':0';
      for (let at = 0; at < pairs.length; at += 2) store.set(pairs[at]!, pairs[at + 1]!, null);
      return ':1';
    }
    case 'GETRANGE': {
      const length = BigInt(before.length);
      const fromStart = (at: bigint) => Number(at < 0n ? (at < -length ? 0n : at + length) : at);
      // Positions are BigInts, because two different ones near 2^63 could be equal as Numbers.
      const [start, end] = [BigInt(operand), BigInt(value)];
      // As in Redis, the positions are compared before they are clamped to the string.
      if (start < 0 && end < 0 && start > end) return bulk('');
      return bulk(before.slice(fromStart(start), fromStart(end) + 1));
    }
    case 'SETRANGE': {
      if (value === '') return `:${before.length}`;
      const start = Number(operand);
      const rest = before.slice(start + value.length);
      const whole = before.slice(0, start).padEnd(start, '\0') + value + rest;
      store.set(key, whole, store.expiry(key));
      return `:${whole.length}`;
    }
    case 'DIGEST':
      return bulk(exists(key) ? digestOf(before) : undefined);
    default:
      return null;
  }
}

/** The digest of a value, which the conditions IFDEQ and IFDNE compare. */
export const digestOf = (value: string): string => xxh3Hex(bytesOf(value));
