import { byteString } from '../../base/bytes/bytes.ts';
import type { Prng } from '../../base/prng.ts';
import { loginRequest } from '../../client/nodes/login.ts';
import type { Timer } from '../../platform/clock.ts';
import type { Address, Network, Stream, StreamHandlers } from '../../platform/network.ts';
import { RespReader, type RespValue } from '../../protocol/resp/reply-reader.ts';
import { encodeRequest } from '../../protocol/resp/request-writer.ts';
import type { Observer, SimSubscription } from '../observer.ts';
import { pick } from '../pick.ts';
import type { SimClock } from '../platform/clock.ts';
import { CHANNELS, loginOf, SHARD_CHANNELS } from './message-scenarios.ts';

const PAUSE_MAX_MS = 400;
const REPLY_MS = 2000;
/** The pattern that listeners subscribe to. The ACL rule that permits it has the same text. */
const PATTERN = 'news.*';
/** The command that subscribes, for each kind of subscription. */
const COMMANDS = { channel: 'SUBSCRIBE', pattern: 'PSUBSCRIBE', shard: 'SSUBSCRIBE' } as const;
const MESSAGES: Readonly<Record<string, SimSubscription['kind']>> = {
  message: 'channel',
  pmessage: 'pattern',
  smessage: 'shard',
};

interface ListenerWorld {
  /** The name of the listener's host. */
  readonly name: string;
  readonly network: Network;
  readonly clock: SimClock;
  readonly nodes: readonly Address[];
  readonly random: Prng;
  readonly observer: Observer;
  /** The user that the listener logs in as; null for `default`. */
  readonly user: string | null;
}

/**
 * A pub/sub client. It subscribes to channels and patterns, unsubscribes and subscribes again, on one
 * node after the other. It also pings the node regularly: all earlier messages must arrive before the
 * reply.
 */
export class Listener implements StreamHandlers {
  private readonly world: ListenerWorld;
  private readonly subscriptions = new Map<string, SimSubscription>();
  /** The callbacks for the replies that are still expected, oldest first. */
  private readonly asked: ((reply: RespValue) => void)[] = [];
  private stream: Stream | null = null;
  private node = '';
  private replies = new RespReader();
  private next: Timer | null = null;
  private isStopped = false;

  constructor(world: ListenerWorld) {
    this.world = world;
  }

  start(): void {
    const { clock, random } = this.world;
    this.next?.cancel();
    this.next = clock.timer(clock.now() + PAUSE_MAX_MS * random.float(), () => this.step());
  }

  stop(): void {
    this.isStopped = true;
    this.leave();
  }

  private step(): void {
    if (this.isStopped) return;
    const { random } = this.world;
    if (this.stream === null || random.chance(0.03)) this.connect();
    else if (random.chance(0.5) && this.subscriptions.size > 0) this.askForLife();
    else this.change();
  }

  private connect(): void {
    this.leave();
    const { network, nodes, random, user } = this.world;
    const address = pick(random, nodes);
    this.node = address.host;
    this.replies = new RespReader();
    this.stream = network.connect(address, this);
    if (user !== null) {
      this.ask(loginRequest(loginOf(user)), (reply) => reply.kind === 'error' && this.leave());
    } else this.start();
  }

  private leave(): void {
    this.stream?.destroy();
    this.stream = null;
    this.subscriptions.clear();
    this.asked.length = 0;
  }

  private askForLife(): void {
    const { observer } = this.world;
    const all = [...this.subscriptions.values()];
    for (const each of all) observer.listenerAsked(each);
    this.ask(encodeRequest(['PING']), () => {
      for (const each of all) observer.listenerAnswered(each);
    });
  }

  /** Subscribes to a channel, or unsubscribes from it. */
  private change(): void {
    const { name: client, observer, random, user } = this.world;
    const { node } = this;
    const kind = pick(random, ['channel', 'pattern', 'shard'] as const);
    const names = { channel: CHANNELS, pattern: [PATTERN], shard: SHARD_CHANNELS }[kind];
    const name = pick(random, names);
    const place = `${kind} ${name}`;
    if (this.subscriptions.has(place)) {
      this.ask(encodeRequest([COMMANDS[kind].replace('SUB', 'UNSUB'), name]), () => {
        this.subscriptions.delete(place);
      });
      return;
    }
    const subscription = { client, node, user, kind, name };
    this.subscriptions.set(place, subscription);
    observer.listenerAsked(subscription);
    this.ask(encodeRequest([COMMANDS[kind], name]), (reply) => {
      if (reply.kind === 'error') this.subscriptions.delete(place);
      else observer.listenerAnswered(subscription);
    });
  }

  private ask(request: Uint8Array, done: (reply: RespValue) => void): void {
    const { stream } = this;
    const { clock } = this.world;
    const timer = clock.timer(clock.now() + REPLY_MS, () => {
      if (this.stream === stream) this.onClose();
    });
    this.asked.push((reply) => {
      timer.cancel();
      done(reply);
      this.start();
    });
    stream!.write(request);
  }

  onOpen(): void {}

  onBytes(chunk: Uint8Array): void {
    this.replies.feed(chunk);
    while (this.stream !== null) {
      const reply = this.replies.next();
      if (reply === 'more') break;
      if ('protocolError' in reply) throw new Error(reply.protocolError);
      this.take(reply);
    }
    this.replies.keep();
  }

  private take(reply: RespValue): void {
    const words = reply.kind === 'array' ? reply.items.map(textOf) : [];
    const kind = MESSAGES[words[0] ?? ''];
    if (kind === undefined) {
      this.asked.shift()?.(reply);
      return;
    }
    const [channel = '', text = ''] = words.slice(-2);
    const subscription = this.subscriptions.get(`${kind} ${words[1]}`);
    if (subscription === undefined) throw new Error(`a ${kind} message for ${words[1]}`);
    this.world.observer.messageHeard(subscription, channel, text);
  }

  onEnd(): void {
    this.onClose();
  }

  onDrain(): void {}

  onClose(): void {
    if (this.stream === null) return;
    this.leave();
    this.start();
  }
}

const textOf = (item: RespValue): string => (item.kind === 'bulk' ? byteString(item.bytes) : '');
