import { randomBytes, scrypt } from 'node:crypto';
import type { Passwords } from '../platform/passwords.ts';
import { leanScrypt } from './lean-scrypt.ts';

/** The cost of scrypt: N = 2^15, r = 8, p = 1. One hash takes 32 MiB and about 0.1 s. */
const COST = 15;
/** The highest scrypt cost that is accepted in a password hash from another build or from a client. */
const COST_MAX = 17;
const SALT_BYTES = 16;
const HASH_BYTES = 32;
const FORM = /^scrypt\$(\d{2})\$([0-9a-f]{32})\$[0-9a-f]{64}$/;

/** Hashes passwords with scrypt, in the format `scrypt$cost$salt$hash`. Hashing runs in libuv's threads,
 *  which also write the log, so only one password is hashed at a time. */
export class NodePasswords implements Passwords {
  private readonly hasRoomFor: (bytes: number) => boolean;
  private last: Promise<void> = Promise.resolve();

  /** @param hasRoomFor whether the process has this much memory for a hash */
  constructor(hasRoomFor: (bytes: number) => boolean = () => true) {
    this.hasRoomFor = hasRoomFor;
  }

  hash(secret: Uint8Array, like: string | null, done: (hash: string) => void): void {
    const [, cost, salt] = like === null ? [] : (FORM.exec(like) ?? []);
    if (like !== null && (salt === undefined || Number(cost) < 1 || Number(cost) > COST_MAX)) {
      setImmediate(() => done(''));
      return;
    }
    const run = () =>
      this.run(secret, Number(cost ?? COST), salt ?? randomBytes(SALT_BYTES).toString('hex'));
    this.last = this.last.then(run).then(done);
  }

  /** Hashes with the first bytes of this salt, so that several hosts get the same hash. */
  hashWithSalt(secret: Uint8Array, salt: Uint8Array): Promise<string> {
    return this.run(secret, COST, Buffer.from(salt).toString('hex', 0, SALT_BYTES));
  }

  random(count: number): Uint8Array {
    return randomBytes(count);
  }

  private async run(secret: Uint8Array, cost: number, salt: string): Promise<string> {
    const compute = this.hasRoomFor(2 ** (cost + 10)) ? quickScrypt : leanScrypt;
    const hash = await compute(secret, Buffer.from(salt, 'hex'), 2 ** cost, HASH_BYTES);
    return hash ? `scrypt$${String(cost).padStart(2, '0')}$${salt}$${hash.toString('hex')}` : '';
  }
}

/** @returns null if Node.js refuses the cost, or lacks the memory */
const quickScrypt = (
  secret: Uint8Array,
  salt: Uint8Array,
  count: number,
  length: number,
): Promise<Buffer | null> =>
  new Promise((resolve) => {
    const options = { N: count, r: 8, p: 1, maxmem: 2048 * count + 2 ** 20 };
    scrypt(secret, salt, length, options, (error, hash) => resolve(error === null ? hash : null));
  });
