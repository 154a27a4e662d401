import { type SimLock, type SimOperation, Violation } from '../../observer.ts';
import { Checker } from '../checker.ts';

/**
 * R7, locks: each time that a lock is taken, its fencing token is higher than all tokens that a client
 * had before that; and a lock that no client holds becomes free, because its key always has a
 * expiry time.
 *
 * Evidence: the clients' reports, and the reference machine at the end.
 */
export class LockChecker extends Checker {
  /** For each lock, the highest fencing token that a client has received. */
  private readonly highest = new Map<string, number>();
  /** For each holder that is trying to take a lock, the lock's highest token when the attempt began. */
  private readonly floors = new Map<string, number>();

  /**
   * Notes the lock's highest token when a new holder first appears, which is in the command that takes
   * the lock. In the arguments, the holder follows the lock's name, also in scripts.
   */
  override invoked({ args }: SimOperation): void {
    const at = args.findIndex((word) => word.startsWith('lock.'));
    const [name, holder] = at < 0 ? [] : args.slice(at);
    if (name === undefined || holder === undefined || this.floors.has(holder)) return;
    this.floors.set(holder, this.highest.get(name) ?? 0);
  }

  override locked({ name, holder, token }: SimLock): void {
    const floor = this.floors.get(holder)!;
    if (token <= floor) {
      throw new Violation(
        'R7',
        `${holder} takes ${name} with the fencing token ${token}, after a client had ${floor}`,
      );
    }
    this.highest.set(name, Math.max(token, this.highest.get(name) ?? 0));
  }

  override ended(): void {
    const { reference } = this.runHistory;
    for (const name of this.highest.keys()) {
      if (reference.get(name) === undefined || reference.expiry(name) !== null) continue;
      throw new Violation('R7', `${name} is never free again: its key has no TTL`);
    }
  }
}
