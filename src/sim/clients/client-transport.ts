import type { Prng } from '../../base/prng.ts';
import type { Login, Transport } from '../../client/transport.ts';
import type { Clock } from '../../platform/clock.ts';
import type {
  Accept,
  Address,
  Listener,
  Network,
  Stream,
  StreamHandlers,
} from '../../platform/network.ts';

/** The first bytes of `-REDIRECT`, which no other error begins with. */
const DASH = 0x2d;
const LETTER_R = 0x52;

/** The simulated network and clock for a client, with a count of its redirects. */
export class SimClientTransport implements Transport, Network {
  redirects = 0;
  readonly network: Network = this;
  readonly clock: Clock;
  readonly login: Login | null;
  private readonly connections: Network;
  private readonly chance: Prng;

  constructor(network: Network, clock: Clock, chance: Prng, login: Login | null = null) {
    this.login = login;
    this.connections = network;
    this.clock = clock;
    this.chance = chance;
  }

  random(): number {
    return this.chance.float();
  }

  listen(address: Address, accept: Accept, done: (error: string | null) => void): Listener {
    return this.connections.listen(address, accept, done);
  }

  connect(address: Address, handlers: StreamHandlers): Stream {
    return this.connections.connect(address, {
      onOpen: () => handlers.onOpen(),
      onBytes: (chunk) => {
        if (chunk[0] === DASH && chunk[1] === LETTER_R) this.redirects++;
        handlers.onBytes(chunk);
      },
      onEnd: () => handlers.onEnd(),
      onDrain: () => handlers.onDrain(),
      onClose: (reason, isNameUnknown) => handlers.onClose(reason, isNameUnknown),
    });
  }
}
