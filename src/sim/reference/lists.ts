import type { CollectionStore, Entry } from './collections.ts';
import { bulk, inCapitals, NIL, OK, type ReplyText } from './store.ts';

/** Executes a command on a list. @returns its reply; null for any other command */
export function replyAboutList(store: CollectionStore, words: readonly string[]): ReplyText | null {
  const [name = '', key = '', ...others] = words;
  const command = inCapitals(name);
  const entries = store.collection(key)?.entries ?? [];
  const change = (to: readonly Entry[]) => store.change(key, 'list', to);
  switch (command) {
    case 'RPUSH':
    case 'LPUSH': {
      const added = others.map((element): Entry => [element, '']);
      change(command === 'RPUSH' ? [...entries, ...added] : [...added.reverse(), ...entries]);
      return `:${entries.length + added.length}`;
    }
    case 'LPOP':
    case 'RPOP': {
      const popped = entries.at(command === 'RPOP' ? -1 : 0);
      if (popped === undefined) return NIL;
      change(command === 'RPOP' ? entries.slice(0, -1) : entries.slice(1));
      return bulk(popped[0]);
    }
    case 'BLPOP':
    case 'BRPOP': {
      // The log holds a single attempt of the blocking pop, so there is no timeout among the words.
      const first = [key, ...others].find((each) => store.collection(each) !== undefined);
      if (first === undefined) return NIL;
      return `[$${first} ${replyAboutList(store, [command.slice(1), first])}]`;
    }
    case 'LLEN':
      return `:${entries.length}`;
    case 'LRANGE':
      return `[${between(entries, others)
        .map(([element]) => `$${element}`)
        .join(' ')}]`;
    case 'LTRIM': {
      const left = between(entries, others);
      if (left.length < entries.length) change(left);
      return OK;
    }
    case 'LREM': {
      // LREM is only sent with a count of 0, which removes all equal elements.
      const left = entries.filter(([each]) => each !== others[1]);
      if (left.length < entries.length) change(left);
      return `:${entries.length - left.length}`;
    }
    case 'LMOVE': {
      const [destination, from, to] = others as [string, string, string];
      const moved = entries.at(from === 'RIGHT' ? -1 : 0);
      if (moved === undefined) return NIL;
      const left = from === 'RIGHT' ? entries.slice(0, -1) : entries.slice(1);
      const isSame = key === destination;
      const target = isSame ? left : (store.collection(destination)?.entries ?? []);
      const after = to === 'RIGHT' ? [...target, moved] : [moved, ...target];
      // Removing the element may switch a large list to the small encoding, which it keeps after the
      // push.
      if (isSame && left.length > 0) change(left);
      store.change(destination, 'list', after);
      if (!isSame) change(left);
      return bulk(moved[0]);
    }
    default:
      return null;
  }
}

/** The elements that `start` and `stop` of LRANGE or LTRIM select. Negative positions count from the end,
 *  and `stop` is included. */
function between(entries: readonly Entry[], [start, stop]: readonly string[]): readonly Entry[] {
  return entries.slice(Number(start), stop === '-1' ? undefined : Number(stop) + 1);
}
