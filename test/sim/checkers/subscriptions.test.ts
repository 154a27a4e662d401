import { describe, test } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { SubscriptionChecker } from '../../../src/sim/checkers/clients/subscriptions.ts';
import { CheckerHarness, catches, commandEntry } from './harness.ts';

const SHARD = 'shard.0';

/** Node 1 leads, and a client listens to it. Each published message is named after its entry. */
class Scene {
  readonly harness = new CheckerHarness(1, (runHistory) => new SubscriptionChecker(runHistory));
  readonly listener = {
    client: 'c1',
    node: 'host1',
    user: 'listener',
    kind: 'shard',
    name: SHARD,
  } as const;

  constructor() {
    this.harness.beginTerm();
    this.harness.apply(1, 1);
    this.allow('&shard.0');
    this.ask();
  }

  allow(...channels: readonly string[]): void {
    const rules = ['resetchannels', ...channels].map(bytesOf);
    this.add({ kind: 'acl|setuser', name: bytesOf('listener'), rules });
  }

  publish(channel = SHARD): void {
    const message = bytesOf(`${this.harness.state(1).log.lastIndex + 1}`);
    this.add({ kind: 'publish', isSharded: true, channel: bytesOf(channel), message });
  }

  private add(command: Parameters<typeof commandEntry>[2]): void {
    const { harness } = this;
    const at = harness.state(1).log.lastIndex + 1;
    harness.appendEntries(1, [commandEntry(at, 1, command)]);
    harness.commit(1, at);
    harness.apply(1, at);
  }

  hear(text: string, channel = SHARD): void {
    this.harness.checkers.messageHeard(this.listener, channel, text);
  }

  ask(): void {
    this.harness.checkers.listenerAsked(this.listener);
    this.harness.checkers.listenerAnswered(this.listener);
  }
}

describe('R13: a subscriber', () => {
  test('gets each message once, in their order', () => {
    const scene = new Scene();
    for (let i = 0; i < 3; i++) scene.publish();
    for (const text of ['3', '4', '5']) scene.hear(text);
    scene.ask();
    catches('R13', () => scene.hear('5'), /entry 5\) again/);
  });

  test('misses one of several', () => {
    const scene = new Scene();
    for (let i = 0; i < 2; i++) scene.publish();
    catches('R13', () => scene.hear('4'), /didn't get 3 of entry 3/);
  });

  test('hears nothing, although the node has answered', () => {
    const scene = new Scene();
    scene.publish('shard.1');
    scene.ask();
    scene.publish();
    catches('R13', () => scene.ask(), /didn't get 4 of entry 4/);
  });

  test('gets a message of another channel, or one that was never published', () => {
    const scene = new Scene();
    scene.publish('shard.1');
    catches('R13', () => scene.hear('3', 'shard.1'), /has subscribed to shard.0/);
    catches('R13', () => scene.hear('4'), /nobody has published/);
  });

  test('still hears a channel after its user has lost the right', () => {
    const scene = new Scene();
    scene.allow('&news.*');
    catches('R13', () => scene.ask(), /still listens to shard.0/);
    scene.publish();
    catches('R13', () => scene.hear('4'), /after listener lost the permission/);
  });
});
