/**
 * Makes slow salted hashes of passwords without blocking the event loop. `nodejs/passwords.ts` and
 * `sim/platform/passwords.ts` implement it.
 */
export interface Passwords {
  /**
   * Hashes a password in the background.
   * @param secret the SHA-256 of the password
   * @param like a hash whose salt and cost are used again, so that the same password has the same hash;
   *   null: a new salt
   * @param done gets the hash, which `isSlowHash` accepts; empty if `like` is of an unknown form
   */
  hash(secret: Uint8Array, like: string | null, done: (hash: string) => void): void;
  /** Cryptographically secure random bytes. */
  random(count: number): Uint8Array;
}
