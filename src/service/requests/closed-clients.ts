import type { CommandSpec } from '../../protocol/commands/command-table.ts';
import { type Keys, keysWrittenWith, overlap } from '../../protocol/commands/written-keys.ts';
import type { Requester } from './request.ts';

/** Watching more would make every write slow. Further clients count as overtaken. */
const WATCHED_MAX = 256;

/**
 * The clients that have closed before all their commands have started. Such a client is *overtaken* once
 * a client that is still there writes one of its keys. Its remaining writes could then undo a newer one.
 */
export class ClosedClients {
  /** Null for a client that is overtaken. */
  private readonly all = new WeakMap<Requester, Keys | null>();
  private readonly watched = new Set<Requester>();

  /** @param keys those of the writes that haven't started */
  add(client: Requester, keys: () => Keys): void {
    if (this.all.has(client)) return;
    const hasRoom = this.watched.size < WATCHED_MAX;
    this.all.set(client, hasRoom ? keys() : null);
    if (hasRoom) this.watched.add(client);
  }

  delete(client: Requester): void {
    this.watched.delete(client);
  }

  isOvertaken(client: Requester): boolean {
    return this.all.get(client) === null;
  }

  /** Must be called for each request. */
  started(client: Requester, spec: CommandSpec, args: readonly Uint8Array[]): void {
    if (this.watched.size === 0 || this.all.has(client)) return;
    const keys = keysWrittenWith(spec, args);
    if (keys !== 'all' && keys.size === 0) return;
    for (const one of this.watched) {
      if (!overlap(this.all.get(one)!, keys)) continue;
      this.all.set(one, null);
      this.watched.delete(one);
    }
  }
}
