import { loopStep } from '../base/long-loops.ts';
import { mainKeysOf } from './commands/command-keys.ts';
import type { Keyspace } from './memory/keyspace.ts';

/** Counts the keys that reading commands have found and missed on this node. It isn't replicated. */
export class Lookups {
  hits = 0;
  misses = 0;

  count(keyspace: Keyspace, command: object): void {
    for (const key of mainKeysOf(command)) {
      loopStep();
      if (keyspace.hasWithoutCost(key)) this.hits++;
      else this.misses++;
    }
  }
}
