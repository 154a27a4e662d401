import { byteString } from '../../base/bytes/bytes.ts';
import type { Timer } from '../../platform/clock.ts';
import type { Stream, StreamHandlers } from '../../platform/network.ts';
import { SUBSCRIPTION_COMMANDS } from '../../protocol/deliveries.ts';
import { RespReader, type RespValue } from '../../protocol/resp/reply-reader.ts';
import { encodeRequest } from '../../protocol/resp/request-writer.ts';
import { CHANNELS, SHARD_CHANNELS } from '../clients/message-scenarios.ts';
import { type SimSubscription, Violation } from '../observer.ts';
import { pick } from '../pick.ts';
import type { GatewayHost } from './gateway-host.ts';
import type { ProgramWorld } from './program.ts';

/** Some listeners are busy, and some stay quiet through several faults. */
const PAUSES_MAX_MS = [30, 400, 400, 6000] as const;
const RECONNECT_MS = 50;
const NAMES = { channel: CHANNELS, pattern: ['news.*', 'n*'], shard: SHARD_CHANNELS } as const;
const MESSAGES: ReadonlyMap<string, SimSubscription['kind']> = new Map([
  ['message', 'channel'],
  ['pmessage', 'pattern'],
  ['smessage', 'shard'],
] as const);

export interface ListenerWorld extends Omit<ProgramWorld, 'balancer' | 'invoke' | 'nodes'> {
  readonly gateway: GatewayHost;
}

/**
 * A subscriber behind a gateway (R23). It subscribes and unsubscribes, and never gives up. It repeats
 * subscriptions too, because all earlier messages must arrive before each confirmation.
 */
export class GatewayListener implements StreamHandlers {
  private readonly world: ListenerWorld;
  private readonly subscriptions = new Map<string, SimSubscription>();
  private stream: Stream | null = null;
  private replies = new RespReader();
  /** Takes the next reply; null if none is due. */
  private onReply: ((words: readonly string[]) => void) | null = null;
  private openedAtMs = 0;
  /** The gateway's count of moves when the last message arrived. */
  private moves = 0;
  private next: Timer | null = null;
  private isStopped = false;

  constructor(world: ListenerWorld) {
    this.world = world;
  }

  start(): void {
    this.later(RECONNECT_MS, () => this.connect());
  }

  stop(): void {
    this.isStopped = true;
    this.leave();
  }

  private later(ms: number, step: () => void): void {
    const { clock } = this.world;
    if (!this.isStopped) this.next = clock.timer(clock.now() + ms, step);
  }

  private connect(): void {
    const { clock, gateway, login, network, random } = this.world;
    this.openedAtMs = clock.now();
    this.moves = gateway.stats.moves;
    this.replies = new RespReader();
    this.stream = network.connect(gateway.address, this);
    const greet = () => this.ask(['HELLO', pick(random, ['2', '3'])], () => this.pause());
    if (login === null) greet();
    else this.ask(login.args, greet);
  }

  private leave(): void {
    this.next?.cancel();
    this.stream?.destroy();
    this.stream = null;
    this.onReply = null;
    this.subscriptions.clear();
  }

  private pause(): void {
    const { random } = this.world;
    this.later(pick(random, PAUSES_MAX_MS) * random.float(), () => this.change());
  }

  private change(): void {
    const { gateway, number, observer, random } = this.world;
    const { begin, end, kind } = pick(random, SUBSCRIPTION_COMMANDS);
    const name = pick(random, NAMES[kind]);
    const place = `${kind} ${name}`;
    const isEnding = this.subscriptions.has(place) && random.chance(0.4);
    const command = isEnding ? end : begin;
    if (!this.subscriptions.has(place)) {
      const [client, node] = [`c${number}`, gateway.address.host];
      this.subscriptions.set(place, { client, node, user: null, kind, name, isExact: true });
    }
    for (const each of this.subscriptions.values()) observer.listenerAsked(each);
    this.ask([command, name], ([word, confirmed]) => {
      if (word !== command || confirmed !== name) this.fail(`got ${word} for ${command} ${name}`);
      for (const each of this.subscriptions.values()) observer.listenerAnswered(each);
      if (isEnding) this.subscriptions.delete(place);
      this.pause();
    });
  }

  private ask(words: readonly string[], onReply: (words: readonly string[]) => void): void {
    this.onReply = onReply;
    this.stream?.write(encodeRequest(words));
  }

  private take(reply: RespValue): void {
    const { gateway, observer } = this.world;
    const { onReply } = this;
    const words = 'items' in reply ? reply.items.map(textOf) : [];
    const kind = MESSAGES.get(words[0] ?? '');
    if (reply.kind === 'error') this.onClose();
    else if (kind === undefined) {
      this.onReply = null;
      if (onReply === null) this.fail(`got ${words.join(' ')} without a command`);
      onReply(words);
    } else {
      const [channel = '', text = ''] = words.slice(-2);
      const subscription = this.subscriptions.get(`${kind} ${words[1]}`);
      if (subscription === undefined) this.fail(`got ${text} without a subscription`);
      observer.messageHeard(subscription, channel, text);
      if (this.moves !== gateway.stats.moves) this.claim(true, 'subscriber resumed');
      this.moves = gateway.stats.moves;
    }
  }

  private fail(what: string): never {
    throw new Violation('R23', `at the gateway, c${this.world.number} ${what}`);
  }

  /** Claims that the listener hasn't been closed by a failure that it must survive. */
  private claim(holds: boolean, covers: string | null): void {
    const { clock, number, observer } = this.world;
    const text = () => `at the gateway, the subscriber c${number} was closed or refused`;
    const covered = covers && `gateway: ${covers}`;
    observer.claimed({ invariant: 'R23', sinceMs: clock.now(), holds, text, covers: covered });
  }

  // The events of the network.

  onOpen(): void {}

  onBytes(chunk: Uint8Array): void {
    this.replies.feed(chunk);
    while (this.stream !== null) {
      const reply = this.replies.next();
      if (reply === 'more') break;
      if ('protocolError' in reply) this.fail(`got ${reply.protocolError}`);
      this.take(reply);
    }
    this.replies.keep();
  }

  onEnd(): void {
    this.onClose();
  }

  onDrain(): void {}

  onClose(): void {
    if (this.stream === null) return;
    const { gateway } = this.world;
    const isExplained = gateway.lossSince(this.openedAtMs) !== 'unexplained';
    this.claim(isExplained || gateway.plan.delayMaxMs === null, null);
    this.leave();
    this.start();
  }
}

const textOf = (item: RespValue): string => (item.kind === 'bulk' ? byteString(item.bytes) : '');
