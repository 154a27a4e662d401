import type net from 'node:net';
import type { Address, Listener } from '../../platform/network.ts';
import type { SharedLookup } from './lookup.ts';

/** If listening at one of a host's addresses fails with one of these errors, the node listens at none.
 *  Clients that try the failed address would reach another process. */
const FATAL_CODES = ['EADDRINUSE', 'EACCES'];
/** For port 0: how many ports are tried until one is free at every address. */
const ANY_PORT_ATTEMPTS = 10;
/**
 * How many connections may wait to be accepted; the system lowers it to `net.core.somaxconn`. After a
 * failover or a restart, thousands arrive together, and any beyond the backlog wait a second.
 */
export const BACKLOG = 16_384;

/**
 * Listens at every address of a host name. `localhost`, for example, is usually 127.0.0.1 and ::1, and
 * a client may try either. Addresses that this host does not have are ignored.
 */
export class NodeListener implements Listener {
  private readonly asked: Address;
  private readonly makeServer: () => net.Server;
  private readonly done: (error: string | null) => void;
  private servers: net.Server[] = [];
  private isClosed = false;

  /** @param makeServer each server handles its errors from the moment at which it listens. */
  constructor(
    asked: Address,
    names: SharedLookup,
    makeServer: () => net.Server,
    done: (error: string | null) => void,
  ) {
    this.asked = asked;
    this.makeServer = makeServer;
    this.done = done;
    names.all(asked.host, (error, hosts) => {
      if (error !== null) this.finish(error);
      else void this.listen(hosts);
    });
  }

  /** The address that the listener is bound to; the first one, if the host name has several. */
  get address(): Address {
    const bound = this.servers[0]?.address() ?? null;
    if (bound === null || typeof bound === 'string') return this.asked;
    return { host: bound.address, port: bound.port };
  }

  close(): void {
    this.isClosed = true;
    for (const server of this.servers) server.close();
  }

  private async listen(hosts: readonly string[]): Promise<void> {
    let error: string | null = null;
    for (let attempt = 0; attempt < ANY_PORT_ATTEMPTS; attempt++) {
      error = await this.listenAtAll(hosts);
      if (error !== 'EADDRINUSE' || this.asked.port !== 0) break;
    }
    this.finish(error);
  }

  /**
   * Listens at all of these addresses.
   * @returns null on success; else an error code, and then no address stays open.
   */
  private async listenAtAll(hosts: readonly string[]): Promise<string | null> {
    const errors: string[] = [];
    for (const host of hosts) {
      const error = await this.listenAt(host, this.address.port);
      if (error !== null) errors.push(error);
    }
    const fatal = errors.find((error) => FATAL_CODES.includes(error));
    if (fatal === undefined && this.servers.length > 0) return null;
    for (const server of this.servers) server.close();
    this.servers = [];
    return fatal ?? errors[0]!;
  }

  private listenAt(host: string, port: number): Promise<string | null> {
    return new Promise((resolve) => {
      const server = this.makeServer();
      server.once('error', (error: NodeJS.ErrnoException) => resolve(error.code ?? error.message));
      server.listen(port, host, BACKLOG, () => {
        this.servers.push(server);
        resolve(null);
      });
    });
  }

  private finish(error: string | null): void {
    if (this.isClosed) this.close();
    else this.done(error);
  }
}
