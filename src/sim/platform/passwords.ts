import { hex } from '../../base/bytes/bytes.ts';
import { sha256 } from '../../base/bytes/sha256.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Passwords } from '../../platform/passwords.ts';

const HASH_MS = 20;

/** Password hashing for simulated nodes. It takes simulated time but no real time, and isn't secure. */
export class SimPasswords implements Passwords {
  private readonly clock: Clock;
  private salts = 0;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  hash(secret: Uint8Array, like: string | null, done: (hash: string) => void): void {
    const salt = like === null ? String(++this.salts) : like.split('$')[1]!;
    const hash = `fake$${salt}$${hex(sha256(secret)).slice(0, 16)}`;
    this.clock.timer(this.clock.now() + HASH_MS, () => done(hash));
  }

  random(count: number): Uint8Array {
    return new Uint8Array(count).fill(++this.salts);
  }
}
