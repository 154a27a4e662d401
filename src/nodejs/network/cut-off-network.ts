import type { Accept, Address, Listener, Stream, StreamHandlers } from '../../platform/network.ts';
import type { Pacer } from './connection-work.ts';
import type { Dial } from './dial.ts';
import { NodeNetwork } from './network.ts';
import { NodeStream } from './stream.ts';

class CutOffStream extends NodeStream {
  /** True while the partition drops all bytes of this stream. */
  isMute = false;

  override write(bytes: Uint8Array): void {
    if (!this.isMute) super.write(bytes);
  }

  override onLent(bytes: Uint8Array): void {
    if (!this.isMute) super.onLent(bytes);
  }
}

/**
 * A network that can simulate a partition from the other members, as if a cable were unplugged:
 * connections stay open, but no byte passes. Clients still reach the node. The live page of a local
 * cluster uses it to demonstrate failures.
 */
export class CutOffNetwork extends NodeNetwork {
  private isCutOff = false;
  private readonly peerPort: number;
  private readonly peers = new Set<CutOffStream>();

  /** @param peerPort where the node listens for other members. It dials only members. */
  constructor(peerPort: number, ...options: ConstructorParameters<typeof NodeNetwork>) {
    super(...options);
    this.peerPort = peerPort;
  }

  /**
   * Begins or ends the partition. Its end closes the affected connections, because they have lost
   * bytes.
   */
  setCutOff(isCutOff: boolean): void {
    if (this.isCutOff === isCutOff) return;
    this.isCutOff = isCutOff;
    for (const peer of this.peers) {
      peer.isMute = isCutOff;
      if (!isCutOff) peer.destroy();
    }
  }

  override listen(
    address: Address,
    accept: Accept,
    done: (error: string | null) => void,
    isForClients?: boolean,
  ): Listener {
    if (address.port !== this.peerPort) return super.listen(address, accept, done, isForClients);
    const acceptPeer: Accept = (stream, remote) =>
      accept(this.added(stream as CutOffStream), remote);
    return super.listen(address, acceptPeer, done);
  }

  override connect(address: Address, handlers: StreamHandlers, timeoutMs?: number): Stream {
    return this.added(super.connect(address, handlers, timeoutMs) as CutOffStream);
  }

  protected override newStream(dial: Dial | null, closes: Pacer | null): NodeStream {
    return new CutOffStream(this, dial, closes);
  }

  private added(peer: CutOffStream): CutOffStream {
    for (const other of this.peers) if (other.isOver) this.peers.delete(other);
    this.peers.add(peer);
    peer.isMute = this.isCutOff;
    return peer;
  }
}
