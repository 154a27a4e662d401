import {
  type Address,
  type CloseReason,
  CONNECT_TIMEOUT_MS,
  type Stream,
  type StreamHandlers,
} from '../../platform/network.ts';
import { Flow } from './link.ts';
import type { SimHost, SimListener } from './network.ts';
import { Pipe, type PipeEnds } from './pipe.ts';
import type { Scheduled } from './scheduler.ts';

/** One end of a connection, for its process and its kernel. */
export class SimStream implements Stream, PipeEnds {
  private readonly host: SimHost;
  readonly peerHost: string;
  /** The process's handlers. Null on the accepting end until the process has accepted. */
  private handlers: StreamHandlers | null;
  private state: 'connecting' | 'open' | 'closed' = 'connecting';
  /** The other end; null until its kernel has accepted the connection. */
  private peer: SimStream | null = null;
  /**
   * The pipe to the other end. It is created on the first send, so failed attempts to connect need none.
   */
  private pipe: Pipe | null = null;
  private lastFlow: Flow | null = null;
  private paused = false;
  private reading = false;
  private endRead = false;
  private connectTimeout: Scheduled | null = null;
  /** Only on the accepting end: the listener that accepts the connection. */
  private acceptance: { readonly listener: SimListener; readonly remote: Address } | null = null;

  constructor(host: SimHost, peerHost: string, handlers: StreamHandlers | null) {
    this.host = host;
    this.peerHost = peerHost;
    this.handlers = handlers;
    host.streams.add(this);
  }

  private get out(): Pipe {
    const { world } = this.host;
    this.pipe ??= new Pipe(world.scheduler, world.random, world.options, this);
    return this.pipe;
  }

  get bufferedBytes(): number {
    return this.state === 'closed' || this.pipe === null ? 0 : this.pipe.bufferedBytes;
  }

  write(bytes: Uint8Array): void {
    if (this.state === 'closed') return;
    this.out.write(bytes);
  }

  /** Does nothing, because writes are sent at once. */
  flush(): void {}

  end(): void {
    if (this.state === 'closed') return;
    this.out.end();
  }

  destroy(): void {
    if (this.state === 'closed') return;
    this.sendReset();
    this.close(this.state === 'open' ? 'reset' : 'unreachable');
  }

  pause(): void {
    this.paused = true;
  }

  resume(): void {
    this.paused = false;
    this.readLater();
  }

  // The methods of PipeEnds, which the pipe to the other end calls.

  passesForward(): boolean {
    return this.host.world.passes(this.host.name, this.peerHost);
  }

  passesBack(): boolean {
    return this.host.world.passes(this.peerHost, this.host.name);
  }

  cloggedUntilMs(): number {
    return this.host.world.cloggedUntilMs(this.host.name, this.peerHost);
  }

  flow(): Flow | null {
    const link = this.host.world.link(this.host.name, this.peerHost);
    if (link === null) return null;
    if (this.lastFlow?.link !== link) this.lastFlow = new Flow(link);
    return this.lastFlow;
  }

  receiverGone(): boolean {
    return this.peer === null || this.peer.state === 'closed';
  }

  onReset(): void {
    this.close('reset');
  }

  onGiveUp(): void {
    this.close('reset');
  }

  onDrain(): void {
    this.deliver((handlers) => handlers.onDrain());
  }

  onEndSent(): void {
    this.closeWhenDone();
  }

  onArrival(): void {
    this.peer?.readNow();
  }

  /** The process has died. Only the other end is told. */
  abandon(): void {
    this.sendReset();
    this.close('reset');
  }

  /** TCP's keep-alive: closes the stream if the other end is gone, but its reset was lost. */
  keepAlive(): void {
    if (this.peer?.state === 'closed') this.close('reset');
  }

  /** Starts the TCP handshake. Its third packet is the first segment that the connecting end sends. */
  connect(port: number, local: Address): void {
    const { world } = this.host;
    this.connectTimeout = world.scheduler.after(CONNECT_TIMEOUT_MS, () => this.destroy());
    world.scheduler.after(world.delayMs(this.host.name, this.peerHost), () => {
      if (this.state !== 'connecting') return;
      if (!world.passes(this.host.name, this.peerHost)) return;
      const target = world.host(this.peerHost);
      if (target === undefined) return;
      const { nowMs } = world.scheduler;
      const listener = target.listeners.get(port);
      if (target.closingUntilMs > nowMs) this.answer(() => this.acceptedWithoutProcess(target));
      else if (listener === undefined || target.refusesUntilMs > nowMs)
        this.answer(() => this.close('refused'));
      else this.meet(new SimStream(target, this.host.name, null), listener, local);
    });
  }

  private meet(accepting: SimStream, listener: SimListener, remote: Address): void {
    accepting.peer = this;
    accepting.acceptance = { listener, remote };
    accepting.state = 'open';
    accepting.out.establish();
    this.peer = accepting;
    this.answer(() => this.established());
  }

  /** Delivers the accepting host's answer in the handshake, if the connecting end still waits. */
  private answer(arrive: () => void): void {
    const { world, name } = this.host;
    world.scheduler.after(world.delayMs(this.peerHost, name), () => {
      if (this.state === 'connecting' && world.passes(this.peerHost, name)) arrive();
    });
  }

  private established(): void {
    // The connection is refused if the accepting process was killed during the handshake.
    if (this.peer?.state === 'closed') {
      this.close('refused');
      return;
    }
    this.state = 'open';
    this.connectTimeout?.cancel();
    this.deliver((handlers) => handlers.onOpen());
    this.out.open();
  }

  /** The listening process is dead. The connection is reset when the kernel closes the port. */
  private acceptedWithoutProcess({ closingUntilMs }: SimHost): void {
    this.state = 'open';
    this.connectTimeout?.cancel();
    this.deliver((handlers) => handlers.onOpen());
    this.host.world.scheduler.at(closingUntilMs, () => this.close('reset'));
  }

  breakOff(): void {
    const { peer } = this;
    this.close('reset');
    peer?.close('reset');
  }

  private readNow(): void {
    if (this.reading || this.state === 'closed') return;
    this.reading = true;
    this.host.process.deliver(this.onReadable);
  }

  private readonly onReadable = (): void => {
    this.reading = false;
    this.read();
  };

  private readLater(): void {
    if (this.reading || this.state === 'closed') return;
    this.reading = true;
    this.host.later(this.onReadable);
  }

  private read(): void {
    if (this.paused || this.state === 'closed') return;
    const incoming = this.peer?.pipe ?? null;
    const segment = incoming === null ? null : incoming.read();
    if (incoming === null || segment === null) return;
    if (incoming.readable) this.readLater();
    if (segment === 'open') {
      this.accepted();
    } else if (segment === 'end') {
      this.endRead = true;
      this.handlers?.onEnd();
      this.closeWhenDone();
    } else {
      this.handlers?.onBytes(segment);
    }
  }

  private accepted(): void {
    const { listener, remote } = this.acceptance!;
    if (listener.open) this.handlers = listener.accept(this, remote);
    else this.destroy();
  }

  private closeWhenDone(): void {
    if (this.endRead && this.pipe?.endSent === true) this.close('closed');
  }

  /** Sends a reset, which arrives after all data in flight. A lost reset isn't sent again. */
  private sendReset(): void {
    const { peer, host } = this;
    this.pipe?.reset();
    if (peer === null) return;
    host.world.scheduler.at(this.out.arrivalMs(), () => {
      if (host.world.passes(host.name, this.peerHost)) peer.close('reset');
    });
  }

  private close(reason: CloseReason): void {
    if (this.state === 'closed') return;
    this.state = 'closed';
    this.connectTimeout?.cancel();
    this.host.streams.delete(this);
    this.host.later(() => this.handlers?.onClose(reason));
  }

  private deliver(call: (handlers: StreamHandlers) => void): void {
    this.host.later(() => {
      if (this.state !== 'closed' && this.handlers !== null) call(this.handlers);
    });
  }
}
