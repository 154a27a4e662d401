import type { CollectionStore } from './collections.ts';
import { bulk, inCapitals, type ReplyText } from './store.ts';

/** Executes a command on a hash. @returns its reply; null for any other command */
export function replyAboutHash(store: CollectionStore, words: readonly string[]): ReplyText | null {
  const [name = '', key = '', field = '', operand = ''] = words;
  const command = inCapitals(name);
  if (!command.startsWith('H')) return null;
  const fields = new Map(store.collection(key)?.entries);
  const { size } = fields;
  switch (command) {
    case 'HGET':
      return bulk(fields.get(field));
    case 'HLEN':
      return `:${size}`;
    case 'HGETALL':
      return `[${[...fields].flat().map(bulk).join(' ')}]`;
    case 'HDEL':
      for (const each of words.slice(2)) fields.delete(each);
      if (fields.size < size) store.change(key, 'hash', [...fields]);
      return `:${size - fields.size}`;
    case 'HSET':
      // Fields are set one at a time, because each may switch the hash between the small and large
      // encoding.
      for (let at = 2; at < words.length; at += 2) {
        const before = new Map(store.collection(key)?.entries);
        store.change(key, 'hash', [...before.set(words[at]!, words[at + 1]!)]);
        fields.set(words[at]!, '');
      }
      return `:${fields.size - size}`;
    case 'HINCRBY': {
      const text = fields.get(field) ?? '0';
      const isNumber = /^(0|-?[1-9][0-9]*)$/.test(text) && hasRoom(BigInt(text));
      if (!isNumber) return '-ERR hash value is not an integer';
      const after = BigInt(text) + BigInt(operand);
      if (!hasRoom(after)) return '-ERR increment or decrement would overflow';
      store.change(key, 'hash', [...fields.set(field, String(after))]);
      return `:${after}`;
    }
    default:
      throw new Error(`the reference machine doesn't implement ${name}`);
  }
}

const hasRoom = (number: bigint): boolean => BigInt.asIntN(64, number) === number;
