import { isIP } from 'node:net';
import { isLoopback } from '../client/address.ts';
import { SharedLookup } from '../nodejs/network/lookup.ts';

/** How often the names of the other members are resolved again, because they may not exist yet. */
const LOOK_MS = 10_000;

/**
 * Finds out whether a node listens where no other member can reach it, because its name resolves only to
 * loopback and theirs don't. Debian, for example, has `127.0.1.1 db1` in the /etc/hosts of db1.
 */
export class LoopbackName {
  /** The name of this node's host, if it has that fault; otherwise null. */
  found: string | null = null;
  private readonly lookup = new SharedLookup();

  /**
   * @param own the host that the node listens at, which the others dial too
   * @param others returns the hosts of the members
   */
  async watch(own: string, others: () => readonly string[]): Promise<void> {
    if (isIP(own) !== 0) return;
    const addresses = await this.resolve(own);
    if (addresses.length === 0 || !addresses.every(isLoopback)) return;
    while (!(await this.isAnyRemote(others().filter((host) => host !== own))))
      await new Promise((resolve) => setTimeout(resolve, LOOK_MS).unref());
    this.found = own;
  }

  /** Resolves one name at a time, because a resolver that hangs blocks a thread that the disk needs. */
  private async isAnyRemote(hosts: readonly string[]): Promise<boolean> {
    for (const host of hosts) if (!(await this.resolve(host)).every(isLoopback)) return true;
    return false;
  }

  private resolve(host: string): Promise<readonly string[]> {
    return new Promise((resolve) => this.lookup.all(host, (_, addresses) => resolve(addresses)));
  }
}
