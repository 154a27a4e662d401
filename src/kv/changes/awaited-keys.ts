import { byteString, bytesOf } from '../../base/bytes/bytes.ts';
import { ChurnMap } from '../../base/churn-map.ts';

/** Identifies a key among those of all databases. @param key a byte string */
export const fullName = (database: number, key: string): string =>
  String.fromCharCode(database) + key;

export const splitFullName = (name: string): readonly [database: number, key: Uint8Array] => [
  name.charCodeAt(0),
  bytesOf(name).subarray(1),
];

/** The awaited keys that have changed. If only some consumer groups of a stream have changed, the key
 *  maps to their names, and otherwise to 'all'. */
export type KeyEvents = ReadonlyMap<string, ReadonlySet<string> | 'all'>;

/** The keys for which clients of this node wait, by `fullName`, and which of them have changed. Not
 *  part of the state. */
export class AwaitedKeys {
  private readonly names = new ChurnMap<string, true>();
  private size = 0;
  private events = new Map<string, Set<string> | 'all'>();
  private haveAllChanged = false;
  /** The consumer group that `changeGroup` is changing; null at other times. */
  private group: Uint8Array | null = null;

  /** How many keys are awaited. */
  get count(): number {
    return this.size;
  }

  /** Starts to track changes of a key, which must not be tracked yet. */
  add(name: string): void {
    this.names.set(name, true);
    this.size++;
  }

  /** Stops tracking changes of a key, which must be tracked. */
  delete(name: string): void {
    this.names.delete(name);
    this.size--;
  }

  changed(name: string): void {
    if (this.names.get(name) === undefined) return;
    const { group, events } = this;
    const groups = events.get(name);
    if (group === null) events.set(name, 'all');
    else if (groups !== 'all')
      events.set(name, (groups ?? new Set<string>()).add(byteString(group)));
  }

  /** Runs an action that changes only one group of a stream, which no other reader has to notice. */
  changeGroup(group: Uint8Array, action: () => void): void {
    this.group = group;
    try {
      action();
    } finally {
      this.group = null;
    }
  }

  allChanged(): void {
    this.haveAllChanged = true;
  }

  get hasChanged(): boolean {
    return this.haveAllChanged || this.events.size > 0;
  }

  /** Returns what has changed since the last call. */
  take(): KeyEvents | 'all' {
    const events = this.haveAllChanged ? 'all' : this.events;
    this.events = new Map();
    this.haveAllChanged = false;
    return events;
  }
}
