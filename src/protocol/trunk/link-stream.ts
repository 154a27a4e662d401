import { assert } from '../../base/assert.ts';
import { ByteWriter } from '../../base/bytes/bytes.ts';
import { Queue } from '../../base/queue.ts';
import type { Stream, StreamHandlers } from '../../platform/network.ts';
import { Frame, PIECE_BYTES } from './frames.ts';
import { Outflow, type OutflowOwner, type Sender } from './sender.ts';

/** Why a stream has closed, as `onClose` gets it. */
export type Closing = Readonly<Parameters<StreamHandlers['onClose']>>;

export const RESET: Closing = ['reset'];
const CLOSED: Closing = ['closed'];

/** The trunk, as its links see it. */
export interface Carrier {
  readonly sender: Sender;
  readonly remoteIp: string | undefined;
  /** Whether the node has accepted the trunk. */
  readonly hasOpened: boolean;
  /** Whether the latest input arrived after a silence, so that a `Reset` may still cancel it. */
  readonly isInputInDoubt: boolean;
  /** Calls the link's `proceed` later, after the current call has returned. */
  wake(link: LinkStream): void;
  /** Called once, when no further frame concerns the link. */
  forget(link: LinkStream): void;
}

type State =
  /** `onOpen` is still to come. */
  | 'opening'
  | 'open'
  /** The other side is gone, but all its bytes and its `End` have arrived, and wait for the reader. */
  | 'orphaned'
  /** `onClose` is still to come. */
  | 'closing'
  | 'closed';

const NEXT_STATES: Readonly<Record<State, readonly State[]>> = {
  opening: ['open', 'closing'],
  open: ['orphaned', 'closing'],
  orphaned: ['closing'],
  closing: ['closed'],
  closed: [],
};

/** The receiving direction. `ending`: `End` has arrived, and `onEnd` is still to come. */
type Inflow = 'open' | 'ending' | 'ended';

/** One end of a link. To its user, it is a connection like any other. */
export class LinkStream implements Stream, OutflowOwner {
  readonly outflow: Outflow;
  /** Whether input after a silence is held until no `Reset` can follow it (rule 4 in trunk.ts). */
  distrustsLateInput = false;
  heldBytes = 0;
  readonly carrier: Carrier;
  private handlers: StreamHandlers | null = null;
  /** Only `enter` changes it. */
  private state: State;
  private inflow: Inflow = 'open';
  private closing: Closing = RESET;
  /** The input that waits for the reader. Short frames share a block. */
  private readonly held = new Queue<ByteWriter>();
  /** The bytes that the reader has taken since the last `Credit`. */
  private takenBytes = 0;
  private isPaused = false;
  private isStalled = false;
  private owesDrain = false;
  private isWoken = false;

  constructor(carrier: Carrier, id: number, state: 'opening' | 'open') {
    this.carrier = carrier;
    this.outflow = new Outflow(id, this);
    this.state = state;
  }

  get id(): number {
    return this.outflow.link;
  }

  private enter(next: State): void {
    const { state } = this;
    assert(NEXT_STATES[state].includes(next), () => `a link went from ${state} to ${next}`);
    this.state = next;
  }

  private get isAttached(): boolean {
    return this.state === 'open' || this.state === 'opening';
  }

  private get isInDoubt(): boolean {
    return this.distrustsLateInput && this.carrier.isInputInDoubt && this.isAttached;
  }

  private get isReadable(): boolean {
    return this.state === 'open' || this.state === 'orphaned';
  }

  /** Whether a `Reset` may still overtake the latest input, or has done so. */
  get mayBeReset(): boolean {
    return this.isAttached ? this.carrier.isInputInDoubt : !this.isReadable;
  }

  private get mayDeliver(): boolean {
    return this.isReadable && !this.isPaused && !this.isInDoubt;
  }

  private get user(): StreamHandlers {
    assert(this.handlers !== null, () => 'a link has an event before it has handlers');
    return this.handlers;
  }

  // The members of `Stream`.

  get remoteIp(): string | undefined {
    return this.carrier.remoteIp;
  }

  get bufferedBytes(): number {
    return this.outflow.backlogBytes;
  }

  get writingBytes(): number {
    const { backlog, offset } = this.outflow;
    return (backlog.peek()?.length ?? 0) - offset;
  }

  write(bytes: Uint8Array): void {
    this.carrier.sender.write(this.outflow, bytes);
  }

  /** Does nothing: the frames of all links leave together. */
  flush(): void {}

  end(): void {
    this.carrier.sender.end(this.outflow);
    if (this.inflow === 'ended') this.wake();
  }

  destroy(): void {
    if (this.isAttached) this.carrier.sender.signal(Frame.Reset, this.id);
    this.close(this.carrier.hasOpened ? RESET : ['unreachable']);
  }

  pause(): void {
    this.isPaused = true;
  }

  resume(): void {
    this.isPaused = false;
    this.wakeIfHolding();
  }

  /** Tells the other side whether it should compute further long replies. */
  setStalled(isStalled: boolean): void {
    if (isStalled === this.isStalled || !this.isAttached) return;
    this.isStalled = isStalled;
    this.carrier.sender.signal(Frame.Credit, this.id, 0);
  }

  // Called by the trunk.

  /** Sets the handlers. It must be called before the first event. */
  reportTo(handlers: StreamHandlers): void {
    this.handlers = handlers;
  }

  /** The received bytes for which no `Credit` has been sent. */
  get uncreditedBytes(): number {
    return this.heldBytes + this.takenBytes;
  }

  get hasInputEnded(): boolean {
    return this.inflow !== 'open';
  }

  received(bytes: Uint8Array): void {
    this.open();
    if (this.heldBytes === 0 && this.mayDeliver) this.deliver(bytes);
    else if (this.isAttached) this.hold(bytes);
  }

  receivedEnd(): void {
    this.open();
    this.inflow = 'ending';
    if (this.heldBytes === 0 && this.mayDeliver) this.deliverEnd();
  }

  /** The other side has reset the link, or the trunk has closed. As with TCP, input that is complete
   *  stays readable: a node may close the link while its last replies wait for a slow client. */
  lost(why: Closing): void {
    if (this.state !== 'open' || this.inflow !== 'ending' || this.isInDoubt) this.close(why);
    else {
      this.detach();
      this.enter('orphaned');
      // The link's user may be waiting for `onDrain`, and the unsent output has just been dropped.
      this.emptied();
    }
  }

  emptied(): void {
    this.owesDrain = true;
    this.wake();
  }

  wakeIfHolding(): void {
    if (this.heldBytes > 0 || this.inflow === 'ending') this.wake();
  }

  wake(): void {
    if (this.isWoken) return;
    this.isWoken = true;
    this.carrier.wake(this);
  }

  /** Delivers the events that were deferred by `wake`. Each handler may close the link. */
  proceed(): void {
    this.isWoken = false;
    this.open();
    while (this.heldBytes > 0 && this.mayDeliver) this.deliverHeld();
    if (this.inflow === 'ending' && this.mayDeliver) this.deliverEnd();
    const hasDrained = this.owesDrain && this.isReadable && this.bufferedBytes === 0;
    this.owesDrain = false;
    if (hasDrained) this.user.onDrain();
    this.closeIfDone();
    if (this.state !== 'closing') return;
    this.enter('closed');
    this.user.onClose(...this.closing);
  }

  private open(): void {
    if (this.state !== 'opening' || !this.carrier.hasOpened) return;
    this.enter('open');
    this.user.onOpen();
  }

  // Input.

  private hold(bytes: Uint8Array): void {
    const { held } = this;
    if (held.length === 0 || held.at(held.length - 1).length + bytes.length > PIECE_BYTES)
      held.push(new ByteWriter(bytes.length));
    held.at(held.length - 1).raw(bytes);
    this.heldBytes += bytes.length;
    this.user.onHeld?.();
  }

  private deliverHeld(): void {
    const bytes = this.held.at(0).view();
    this.held.shift();
    this.heldBytes -= bytes.length;
    this.deliver(bytes);
  }

  private deliver(bytes: Uint8Array): void {
    this.takenBytes += bytes.length;
    if (this.takenBytes >= PIECE_BYTES && this.isAttached) {
      this.carrier.sender.signal(Frame.Credit, this.id, this.takenBytes);
      this.takenBytes = 0;
    }
    this.user.onBytes(bytes);
  }

  private deliverEnd(): void {
    this.inflow = 'ended';
    this.user.onEnd();
    this.closeIfDone();
  }

  // Closing.

  private closeIfDone(): void {
    if (this.inflow !== 'ended') return;
    if (this.outflow.state === 'ended') this.close(CLOSED);
    else if (this.state === 'orphaned') this.close(RESET);
  }

  private close(why: Closing): void {
    if (this.state === 'closing' || this.state === 'closed') return;
    if (this.isAttached) this.detach();
    this.enter('closing');
    this.closing = why;
    this.held.clear();
    this.heldBytes = 0;
    this.wake();
  }

  private detach(): void {
    this.carrier.sender.drop(this.outflow);
    this.carrier.forget(this);
  }
}
