/*
 * A transaction or a script may have to be undone. `EntryScope.attempt` opens a savepoint in each
 * part of the state, and then commits all of them or rolls all of them back. Savepoints nest, and never
 * outlast their entry.
 */

/** Exactly one of the methods is called, after those of all later savepoints. Neither may fail. */
export interface Savepoint {
  /** Keeps the changes, unless an earlier savepoint is rolled back. */
  commit?(): void;
  rollBack(): void;
}

/** One savepoint for several, which end in this order. */
export const allOf = (savepoints: readonly Savepoint[]): Required<Savepoint> => ({
  commit() {
    for (const savepoint of savepoints) savepoint.commit?.();
  },
  rollBack() {
    for (const savepoint of savepoints) savepoint.rollBack();
  },
});

/** Saves all fields of an object, but not what they refer to. */
export function fieldsOf(object: object): Savepoint {
  const fields = object as Record<string, unknown>;
  // A spread of a class's instance takes six times as long.
  const saved: unknown[] = [];
  for (const name in fields) saved.push(fields[name]);
  return {
    rollBack() {
      let at = 0;
      for (const name in fields) fields[name] = saved[at++];
    },
  };
}

/** Savepoints for a part that has few changes in an entry, and can name the inverse of each. */
export class Inverses {
  private readonly inverses: (() => void)[] = [];
  private depth = 0;

  get areNeeded(): boolean {
    return this.depth > 0;
  }

  add(inverse: () => void): void {
    if (this.areNeeded) this.inverses.push(inverse);
  }

  savepoint(): Savepoint {
    const { inverses } = this;
    const { length } = inverses;
    this.depth++;
    return {
      commit: () => {
        if (--this.depth === 0) while (inverses.length > 0) inverses.pop();
      },
      rollBack: () => {
        this.depth--;
        while (inverses.length > length) inverses.pop()!();
      },
    };
  }
}
