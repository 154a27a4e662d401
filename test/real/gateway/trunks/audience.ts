import assert from 'node:assert/strict';
import { Redis } from 'ioredis';
import { sleep, until } from '../../../until.ts';
import type { Endpoint } from '../../endpoint.ts';
import { RawSubscriber } from '../subscribers/raw-subscriber.ts';

const PAUSE_MS = 20;

interface Member {
  readonly subscriber: RawSubscriber;
  readonly protocol: 2 | 3;
  /** Where and when it has subscribed. */
  readonly origin: string;
  /** The first number that was published after its confirmation. */
  readonly first: number;
  writes: number;
}

/** Subscribers of one gateway, and a client of it that publishes numbers all the time. */
export class Audience {
  private readonly gateway: Endpoint;
  /** Each audience has its own channels and keys. */
  private readonly name: string;
  private readonly publisher: Redis;
  private readonly publishing: Promise<void>;
  private readonly members = new Set<Member>();
  private published = 0;
  private joins = 0;

  constructor(gateway: Endpoint, name: string) {
    this.gateway = gateway;
    this.name = name;
    this.publisher = new Redis({ ...gateway.ioredis, retryStrategy: null });
    this.publishing = this.publish();
    this.publishing.catch(() => {});
  }

  private async publish(): Promise<void> {
    for (;;) {
      await this.publisher.publish(this.name, `${++this.published}`);
      await sleep(PAUSE_MS);
    }
  }

  /** Adds a subscriber for each protocol. PUBLISH must count them. */
  async join(origin: string): Promise<void> {
    const channel = `${this.name}:pair:${++this.joins}`;
    for (const protocol of [2, 3] as const) {
      const subscriber = await RawSubscriber.open(this.gateway, protocol, this.name, channel);
      this.members.add({ subscriber, protocol, origin, first: this.published + 1, writes: 0 });
    }
    assert.equal(await this.publisher.publish(channel, 'hello'), 2, `the count at ${origin}`);
  }

  /** Fails unless each subscriber has got every number once, up to a new one. */
  async verify(): Promise<void> {
    const last = this.published + 1;
    for (const member of this.members) {
      const { first, origin, protocol, subscriber } = member;
      const { heard, socket, unexpected } = subscriber;
      const title = `the subscriber of ${this.name} with RESP${protocol} from ${origin}`;
      const hears = until(
        () => socket.closed || heard.at(-1)! >= last,
        () => `${title} to get ${last} after ${heard.at(-1)}`,
      );
      await Promise.race([hears, this.publishing]);
      assert.ok((heard[0] ?? first) <= first, `${title} began with ${heard[0]}, not ${first}`);
      const wrong = heard.findIndex((number, at) => number !== heard[0]! + at);
      assert.equal(wrong, -1, `${title} got ${heard[wrong]} after ${heard[wrong - 1]}`);
      assert.deepEqual(unexpected, [], title);
      assert.ok(!socket.closed, `${title} was closed`);
      if (protocol === 3) {
        const reply = await subscriber.ask('INCR', `${this.name}:writes:${first}:${origin}`);
        assert.deepEqual(reply, { kind: 'integer', value: ++member.writes }, title);
      }
    }
  }

  close(): void {
    this.publisher.disconnect();
    for (const { subscriber } of this.members) subscriber.socket.destroy();
  }
}
