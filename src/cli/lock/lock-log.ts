import { unreachable } from '../../base/assert.ts';
import { quote } from '../../nodejs/quoting.ts';
import { type Io, paint } from '../output/io.ts';
import { jsonText } from '../output/reply-format.ts';

/** What `dkvs lock` reports. The field names and kinds are a stable contract of `--json`. */
export type LockEvent =
  /** The lock isn't acquired yet. `reason` says who holds it, or why the cluster didn't answer. */
  | { readonly kind: 'waiting'; readonly reason: string }
  | { readonly kind: 'acquired'; readonly token: number; readonly waitedMs: number }
  /** The lock wasn't acquired, so the command didn't run. */
  | { readonly kind: 'not-acquired'; readonly reason: string }
  /** The command couldn't be started. */
  | { readonly kind: 'not-started'; readonly reason: string }
  /** An attempt to renew the lock has failed. A later one may still succeed in time. */
  | { readonly kind: 'not-renewed'; readonly reason: string }
  /** The lock was lost while the command ran, so the command is being stopped. */
  | { readonly kind: 'lost'; readonly reason: string }
  /** The command couldn't be stopped, because the operating system doesn't permit it. */
  | { readonly kind: 'not-stopped' }
  | { readonly kind: 'released' }
  /** The lock couldn't be released. It becomes free when its TTL ends. */
  | { readonly kind: 'not-released'; readonly reason: string };

/** Reports the progress of `dkvs lock` on standard error, which it shares with the command. With `--json`
 *  it prints a line for every event. Otherwise, a run without problems prints nothing. */
export class LockLog {
  private readonly io: Io;
  private readonly name: Uint8Array;
  private readonly isJson: boolean;
  private last = '';

  constructor(io: Io, name: Uint8Array, isJson: boolean) {
    this.io = io;
    this.name = name;
    this.isJson = isJson;
  }

  /** Reports an event, unless it is the same as the last one. */
  report(event: LockEvent): void {
    const text = JSON.stringify(event);
    if (text === this.last) return;
    const hasWaited = this.last !== '';
    this.last = text;
    const { stderr } = this.io;
    if (this.isJson) {
      const time = new Date().toISOString();
      stderr.write(`${jsonText({ time, lock: this.name, ...event })}\n`);
      return;
    }
    if (event.kind === 'released' || (event.kind === 'acquired' && !hasWaited)) return;
    const isBad = event.kind !== 'waiting' && event.kind !== 'acquired';
    const mark = isBad ? paint(this.io, stderr, 'red', 'dkvs:') : 'dkvs:';
    stderr.write(`${mark} ${this.sentence(event)}\n`);
  }

  private sentence(event: LockEvent): string {
    const lock = `lock ${quote(this.name)}`;
    switch (event.kind) {
      case 'waiting':
        return `waiting for ${lock}: ${event.reason}`;
      case 'acquired':
        return `acquired ${lock} after ${(event.waitedMs / 1000).toFixed(1)} s`;
      case 'not-acquired':
        return `${lock} wasn't acquired, and the command didn't run: ${event.reason}`;
      case 'not-started':
        return `can't run ${event.reason}`;
      case 'not-renewed':
        return `${lock} couldn't be renewed yet: ${event.reason}`;
      case 'lost':
        return `${lock} was lost while the command ran: ${event.reason}`;
      case 'not-stopped':
        return 'no permission to stop the command, which continues without the lock';
      case 'released':
        return `released ${lock}`;
      case 'not-released':
        return `${lock} couldn't be released, and frees itself after its TTL: ${event.reason}`;
      default:
        return unreachable(event);
    }
  }
}
