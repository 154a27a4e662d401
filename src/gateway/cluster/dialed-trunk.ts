import { byteString } from '../../base/bytes/bytes.ts';
import type { Limits } from '../../base/limits.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Address, Network, Stream, StreamHandlers } from '../../platform/network.ts';
import { ACCEPTED, encodeGreeting, type Greeting } from '../../protocol/trunk/greeting.ts';
import { Trunk, type TrunkOwner } from '../../protocol/trunk/trunk.ts';
import { CONNECT_MS, OFFERED_SHARE } from '../constants.ts';

const LF = 0x0a;
/** The maximum length of a node's answer to the greeting. */
const ANSWER_BYTES_MAX = 1024;

/** The parts of the gateway that a trunk uses. */
export interface Dialer {
  readonly network: Pick<Network, 'connect'>;
  readonly clock: Clock;
  readonly limits: Limits;
}

export interface TrunkWatcher {
  /** Called when the node has answered the greeting. After a refusal, `closed` follows. */
  answered(trunk: DialedTrunk): void;
  heard(trunk: DialedTrunk): void;
  closed(trunk: DialedTrunk, violation: string | null): void;
}

/** The gateway's end of protocol/trunk/trunk.ts: it dials, greets, and reads the answer. */
export class DialedTrunk implements StreamHandlers, TrunkOwner {
  readonly trunk: Trunk;
  /** The line with which the node has refused the trunk; null if it hasn't. */
  refusal: string | null = null;
  readonly accept = null;
  private readonly dialer: Dialer;
  private readonly watcher: TrunkWatcher;
  /** The answer to the greeting, as far as it has arrived. */
  private answer = '';

  constructor(dialer: Dialer, address: Address, greeting: Greeting, watcher: TrunkWatcher) {
    const stream: Stream = dialer.network.connect(address, this, CONNECT_MS);
    this.dialer = dialer;
    this.watcher = watcher;
    this.trunk = new Trunk(stream, dialer.clock, this);
    stream.write(encodeGreeting(greeting));
  }

  // The members of `TrunkOwner`.

  get spareBytes(): number {
    return OFFERED_SHARE * this.dialer.limits.clientsBytesMax;
  }

  flushLater(): void {
    this.dialer.clock.soon(this.flush);
  }

  private readonly flush = (): void => this.trunk.flush();

  heard(): void {
    this.watcher.heard(this);
  }

  closed(violation: string | null): void {
    this.watcher.closed(this, violation);
  }

  // The events of the network.

  onOpen(): void {}

  onBytes(chunk: Uint8Array): void {
    const { trunk } = this;
    if (trunk.hasOpened || trunk.isClosed) trunk.onBytes(chunk);
    else this.readAnswer(chunk);
  }

  private readAnswer(chunk: Uint8Array): void {
    const { trunk } = this;
    const lineEnd = chunk.indexOf(LF) + 1;
    this.answer += byteString(chunk, 0, Math.min(lineEnd || chunk.length, ANSWER_BYTES_MAX));
    if (lineEnd === 0 && this.answer.length < ANSWER_BYTES_MAX) return;
    if (this.answer === ACCEPTED) trunk.start();
    else this.refusal = this.answer.trimEnd();
    this.watcher.answered(this);
    if (this.refusal === null) trunk.onBytes(chunk.subarray(lineEnd));
    else trunk.destroy();
  }

  onEnd(): void {
    this.trunk.onEnd();
  }

  onDrain(): void {
    this.trunk.onDrain();
  }

  onClose(...why: Parameters<StreamHandlers['onClose']>): void {
    this.trunk.onClose(...why);
  }
}
