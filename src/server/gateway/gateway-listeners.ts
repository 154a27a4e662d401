import type { AddressInfo } from 'node:net';
import { isLoopback } from '../../client/address.ts';
import { CliError, ExitCode } from '../../nodejs/exit.ts';
import type { InheritedSocket } from '../../nodejs/network/inherited-sockets.ts';
import { SharedLookup } from '../../nodejs/network/lookup.ts';
import { NodeNetwork } from '../../nodejs/network/network.ts';
import { type SocketFile, UnixNetwork } from '../../nodejs/network/unix-network.ts';
import type { TlsPolicy } from '../../nodejs/tls/policy.ts';
import type { Log, LogLine } from '../../platform/log.ts';
import { type Accept, type Address, formatAddress, type Listener } from '../../platform/network.ts';
import { acceptLogger } from '../open-files.ts';

// A gateway serves every socket that systemd passes to it, and opens its own at --listen unless
// one of them is there. The default of --listen counts only without such sockets.

/** In a stop, a client that has just connected has this time for its first commands. */
const NEW_CLIENT_MS = 100;

/** Where programs connect. */
export type Endpoint = Address | Pick<SocketFile, 'path'>;

export interface ListenSettings {
  readonly listen: Address | SocketFile;
  readonly inherited?: {
    readonly sockets: readonly InheritedSocket[];
    readonly isListenDefault: boolean;
    /** @throws CliError if programs must not be served there */
    check(endpoint: Endpoint): void;
  };
  readonly log: Log;
}

export class ListenError extends Error {
  /** The operating system's error code. */
  readonly code: string;

  constructor(code: string) {
    super(code);
    this.code = code;
  }
}

export const formatListen = (endpoint: Endpoint): string =>
  'path' in endpoint ? endpoint.path : formatAddress(endpoint);

export class GatewayListeners {
  readonly endpoints: Endpoint[] = [];
  private readonly listeners: Pick<Listener, 'close'>[] = [];
  private readonly settings: ListenSettings;
  private readonly tcp: NodeNetwork;
  private readonly unix: UnixNetwork;
  private acceptedAtMs = Number.NEGATIVE_INFINITY;

  constructor(settings: ListenSettings, tls: TlsPolicy | null) {
    this.settings = settings;
    this.tcp = new NodeNetwork(acceptLogger(settings.log), new SharedLookup(), tls);
    this.unix = new UnixNetwork(acceptLogger(settings.log));
  }

  /** `close` must follow, even after a failure. @throws ListenError about --listen, or CliError */
  async open(accept: Accept): Promise<void> {
    const { inherited, listen, log } = this.settings;
    if (inherited !== undefined) {
      for (const socket of inherited.sockets) inherited.check(await this.adopt(socket, accept));
      if (inherited.isListenDefault || this.endpoints.some((one) => covers(one, listen))) return;
    }
    this.listeners.push(await this.listenAt(listen, accept));
    this.endpoints.push(listen);
    if (inherited !== undefined) log(notInherited(formatListen(listen)));
  }

  /** How long a stop should still serve the clients that it has taken from its successor. */
  get graceMs(): number {
    return Math.max(0, this.acceptedAtMs + NEW_CLIENT_MS - performance.now());
  }

  close(): void {
    for (const listener of this.listeners.splice(0)) listener.close();
  }

  private async adopt({ descriptor, path }: InheritedSocket, accept: Accept): Promise<Endpoint> {
    const noting: Accept = (stream, remote) => {
      this.acceptedAtMs = performance.now();
      return accept(stream, remote);
    };
    const network = path === null ? this.tcp : this.unix;
    const server = await network.adopt(descriptor, noting).catch(({ code }) => {
      throw new CliError(
        ExitCode.Usage,
        `the gateway can't listen at a socket that systemd has passed: ${code}`,
        'the socket unit needs ListenStream, and no Accept=yes',
      );
    });
    this.listeners.push(server);
    const bound = server.address() as AddressInfo;
    this.endpoints.push(path === null ? { host: bound.address, port: bound.port } : { path });
    return this.endpoints.at(-1)!;
  }

  private async listenAt(
    listen: Address | SocketFile,
    accept: Accept,
  ): Promise<Pick<Listener, 'close'>> {
    if ('path' in listen) {
      return await this.unix.listenAt(listen, accept).catch((error) => {
        throw new ListenError(error.code ?? error.message);
      });
    }
    const listening = Promise.withResolvers<string | null>();
    const listener = this.tcp.listen(listen, accept, listening.resolve);
    const code = await listening.promise;
    if (code !== null) throw new ListenError(code);
    return listener;
  }
}

function covers(inherited: Endpoint, listen: Endpoint): boolean {
  if (formatListen(inherited) === formatListen(listen)) return true;
  if ('path' in inherited || 'path' in listen || inherited.port !== listen.port) return false;
  return listen.host === 'localhost' && isLoopback(inherited.host);
}

const notInherited = (address: string): LogLine => ({
  level: 'warn',
  event: 'not-in-socket-unit',
  message: `Connections to ${address} will be refused during a restart. Move that address from --listen to ListenStream in the socket unit`,
  fields: { address },
});
