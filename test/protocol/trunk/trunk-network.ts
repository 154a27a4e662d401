import { byteString } from '../../../src/base/bytes/bytes.ts';
import { defaultLimits } from '../../../src/base/limits.ts';
import { DialedTrunk } from '../../../src/gateway/cluster/dialed-trunk.ts';
import type { Clock } from '../../../src/platform/clock.ts';
import type { LogLine } from '../../../src/platform/log.ts';
import {
  type Accept,
  type Address,
  formatAddress,
  type Listener,
  type Network,
  type Stream,
  type StreamHandlers,
} from '../../../src/platform/network.ts';
import { encodeGreeting } from '../../../src/protocol/trunk/greeting.ts';
import type { Trunk } from '../../../src/protocol/trunk/trunk.ts';
import { Places } from '../../../src/service/connections/places/places.ts';
import { AcceptedTrunk, Trunks } from '../../../src/service/connections/trunks.ts';

export const GREETING = { name: 'test', number: 1 };

/** One end of a `TrunkNetwork`. */
export interface Side {
  readonly network: Network;
  readonly clock: Clock;
}

/** A network whose connections are links, in one trunk for each listener. It has the real code of both
 *  ends, but neither a gateway nor a node. */
export class TrunkNetwork implements Network {
  readonly logs: LogLine[] = [];
  /** The protocol violations that the dialing side has found in a node's frames. */
  readonly violations: string[] = [];
  readonly trunks: Trunks;
  private readonly dialing: Side;
  private readonly listening: Side;
  private readonly clientsBytesMax: number;
  private readonly dialed = new Map<string, Trunk>();

  /** @param clientsBytesMax the clients' memory limit. Each side offers an eighth of it to the links */
  constructor(dialing: Side, listening: Side, clientsBytesMax = defaultLimits.clientsBytesMax) {
    const { clock } = listening;
    this.dialing = dialing;
    this.listening = listening;
    this.clientsBytesMax = clientsBytesMax;
    this.trunks = new Trunks({
      clock,
      log: (line) => this.logs.push(line),
      memory: { roomBytes: clientsBytesMax, usedBytes: 0 },
      places: new Places(defaultLimits, clock),
      flushLater: (trunk) => clock.soon(() => trunk.flush()),
    });
  }

  listen(address: Address, accept: Accept, done: (error: string | null) => void): Listener {
    const acceptTrunk: Accept = (stream, remote) => this.awaitGreeting(stream, remote, accept);
    const listener = this.listening.network.listen(address, acceptTrunk, done);
    return {
      get address() {
        return listener.address;
      },
      close: () => {
        this.dialed.delete(formatAddress(listener.address));
        listener.close();
      },
    };
  }

  private awaitGreeting(stream: Stream, { host, port }: Address, accept: Accept): StreamHandlers {
    let text = '';
    let trunk: AcceptedTrunk | null = null;
    const connection = {
      stream,
      host,
      accept: (link: Stream) => accept(link, { host, port }),
      charge: () => {},
    };
    return {
      onOpen: () => {},
      onBytes: (chunk) => {
        if (trunk !== null) return trunk.onBytes(chunk);
        text += byteString(chunk);
        if (text.length === encodeGreeting(GREETING).length)
          trunk = new AcceptedTrunk(this.trunks, connection, { name: `${port}`, number: 1 });
      },
      onEnd: () => trunk?.onEnd(),
      onDrain: () => trunk?.onDrain(),
      onClose: () => trunk?.onClose(),
    };
  }

  connect(address: Address, handlers: StreamHandlers): Stream {
    const key = formatAddress(address);
    const known = this.dialed.get(key);
    const trunk = known === undefined || known.isClosed ? this.dial(address) : known;
    this.dialed.set(key, trunk);
    return trunk.connect(handlers);
  }

  private dial(address: Address): Trunk {
    const { clock, network } = this.dialing;
    const limits = { ...defaultLimits, clientsBytesMax: this.clientsBytesMax };
    return new DialedTrunk({ clock, limits, network }, address, GREETING, {
      answered: () => {},
      heard: () => {},
      closed: (_trunk, violation) => violation !== null && this.violations.push(violation),
    }).trunk;
  }

  close(): void {
    for (const trunk of [...this.dialed.values(), ...this.trunks.all]) trunk.destroy();
  }
}
