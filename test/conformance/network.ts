import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { Prng } from '../../src/base/prng.ts';
import type {
  Address,
  CloseReason,
  Listener,
  Network,
  Stream,
  StreamHandlers,
} from '../../src/platform/network.ts';
import { slow } from '../amount.ts';

/** An implementation to test. */
export interface NetworkWorld {
  readonly server: Network;
  readonly client: Network;
  /** The address at which the client connects to the server. */
  readonly serverHost: string;
  /** An address that never answers. */
  readonly unreachable: Address;
  /** Waits until `done` returns true; fails after a few seconds. */
  until(done: () => boolean, what: string): Promise<void>;
  /** Waits for this long. */
  pass(ms: number): Promise<void>;
  /** Opens a way to this listener. Null for a network that carries no signs of life of a blocked node. */
  readonly tap: ((listener: Address) => Promise<Tap>) | null;
}

/** Watches the connections that are dialed to its address. */
export interface Tap {
  readonly address: Address;
  /** Calls `send`, and tells whether bytes travel before the sender's event loop runs again. */
  passesWhileBlocked(send: () => void, receiver: Recorder): boolean;
  close(): unknown;
}

/** Handlers that record their calls. */
export class Recorder implements StreamHandlers {
  /** Set by the test, or by `accept` on the accepting side. */
  stream!: Stream;
  opened = 0;
  chunks: Uint8Array[] = [];
  ended = 0;
  drained = 0;
  closed: CloseReason[] = [];
  isNameUnknown = false;
  /** Calls that came before the test's own call had returned, or after `onClose`. */
  misplaced: string[] = [];
  busy = false;

  onOpen(): void {
    this.check('onOpen');
    this.opened++;
  }

  onBytes(chunk: Uint8Array): void {
    this.check('onBytes');
    this.chunks.push(chunk.slice());
  }

  onEnd(): void {
    this.check('onEnd');
    this.ended++;
  }

  onDrain(): void {
    this.check('onDrain');
    this.drained++;
  }

  onClose(reason: CloseReason, isNameUnknown: boolean = false): void {
    this.check('onClose');
    this.isNameUnknown = isNameUnknown;
    this.closed.push(reason);
  }

  get bytes(): Uint8Array {
    return new Uint8Array(Buffer.concat(this.chunks));
  }

  get text(): string {
    return Buffer.concat(this.chunks).toString('latin1');
  }

  /** Runs a call that must not call back before it returns. */
  calling<T>(call: () => T): T {
    this.busy = true;
    try {
      return call();
    } finally {
      this.busy = false;
    }
  }

  private check(name: string): void {
    if (this.busy) this.misplaced.push(`${name} inside a call`);
    if (this.closed.length > 0) this.misplaced.push(`${name} after onClose`);
  }
}

const bytes = (text: string) => new Uint8Array(Buffer.from(text, 'latin1'));

/** The tests that every Network must pass. */
export function networkConformance(name: string, world: NetworkWorld): void {
  describe(`${name}: the network's contract`, () => {
    let listener: Listener;
    /** The accepted streams in order. */
    const accepted: Recorder[] = [];
    let onAccept: (recorder: Recorder) => void = () => {};

    const listen = async (port = 0): Promise<{ listener: Listener; error: string | null }> => {
      let result: string | null | undefined;
      const made = world.server.listen(
        { host: world.serverHost, port },
        (stream) => {
          const recorder = new Recorder();
          recorder.stream = stream;
          accepted.push(recorder);
          onAccept(recorder);
          return recorder;
        },
        (error) => {
          result = error;
        },
      );
      assert.equal(result, undefined, 'done comes later');
      await world.until(() => result !== undefined, 'listening');
      return { listener: made, error: result ?? null };
    };

    const dial = (address: Address = { ...listener.address, host: world.serverHost }): Recorder => {
      const recorder = new Recorder();
      recorder.stream = recorder.calling(() => world.client.connect(address, recorder));
      return recorder;
    };

    /** Both ends of a new, open connection. */
    const pair = async (): Promise<[Recorder, Recorder]> => {
      accepted.length = 0;
      const client = dial();
      await world.until(() => client.opened === 1 && accepted.length === 1, 'a connection');
      return [client, accepted[0]!];
    };

    const settle = async (...recorders: Recorder[]): Promise<void> => {
      for (const recorder of recorders) recorder.stream.destroy();
      await world.until(() => recorders.every((r) => r.closed.length > 0), 'the end');
      await world.pass(5);
      for (const recorder of recorders) {
        assert.deepEqual(recorder.misplaced, []);
        assert.equal(recorder.closed.length, 1);
      }
    };

    before(async () => {
      const made = await listen();
      assert.equal(made.error, null);
      listener = made.listener;
    });

    after(() => listener.close());

    it('transfers bytes both ways, in order', async () => {
      const [client, server] = await pair();
      client.stream.write(bytes('one '));
      client.stream.write(bytes('two'));
      server.stream.write(bytes('three'));
      await world.until(() => client.text === 'three' && server.text === 'one two', 'the bytes');
      assert.equal(client.opened, 1);
      assert.equal(server.opened, 0);
      await settle(client, server);
    });

    it('sends bytes that were written before the connection was open', async () => {
      accepted.length = 0;
      const client = dial();
      client.stream.write(bytes('early'));
      await world.until(() => accepted[0]?.text === 'early', 'the bytes');
      await settle(client, accepted[0]!);
    });

    it('sends long writes that both sides made before the connection was open', async () => {
      const sent = new Prng(2).bytes(300_000);
      accepted.length = 0;
      onAccept = (recorder) => recorder.stream.write(sent);
      const client = dial();
      client.stream.write(sent);
      const isComplete = (end?: Recorder) => end?.bytes.length === sent.length;
      await world.until(() => isComplete(client) && isComplete(accepted[0]), 'the bytes');
      onAccept = () => {};
      assert.deepEqual([client.bytes, accepted[0]!.bytes], [sent, sent]);
      await settle(client, accepted[0]!);
    });

    it('reports "refused" if no process listens', async () => {
      const closed = await listen();
      const port = closed.listener.address.port;
      closed.listener.close();
      await world.pass(5);
      const client = dial({ host: world.serverHost, port });
      await world.until(() => client.closed.length > 0, 'a refusal');
      assert.deepEqual(client.closed, ['refused']);
      assert.equal(client.opened, 0);
    });

    it('reports "unreachable" in time if there is no answer', async () => {
      const client = dial(world.unreachable);
      await world.until(() => client.closed.length > 0, 'giving up');
      assert.deepEqual(client.closed, ['unreachable']);
      assert.equal(client.opened, 0);
    });

    it('reports "unreachable" after a connection attempt was given up', async () => {
      const client = dial(world.unreachable);
      client.calling(() => client.stream.destroy());
      await world.until(() => client.closed.length > 0, 'the end');
      await world.pass(5);
      assert.deepEqual(client.closed, ['unreachable']);
      assert.deepEqual(client.misplaced, []);
    });

    it('reports an address in use', async () => {
      const second = await listen(listener.address.port);
      assert.equal(second.error, 'EADDRINUSE');
      const [client, server] = await pair();
      await settle(client, server);
    });

    it('closes each direction on its own', async () => {
      const [client, server] = await pair();
      client.stream.write(bytes('last words'));
      client.calling(() => client.stream.end());
      client.stream.write(bytes('too late'));
      await world.until(() => server.ended === 1, 'the end of one half');
      assert.equal(server.text, 'last words');
      assert.deepEqual([client.closed, server.closed], [[], []]);
      server.stream.write(bytes('and mine'));
      server.calling(() => server.stream.end());
      await world.until(() => client.closed.length + server.closed.length === 2, 'the end');
      assert.equal(client.text, 'and mine');
      assert.equal(client.ended, 1);
      assert.deepEqual([client.closed, server.closed], [['closed'], ['closed']]);
      await settle(client, server);
    });

    it('reports "reset" once on both sides after destroy', async () => {
      const [client, server] = await pair();
      client.calling(() => client.stream.destroy());
      client.calling(() => client.stream.destroy());
      client.stream.write(bytes('too late'));
      client.stream.end();
      await world.until(() => client.closed.length + server.closed.length === 2, 'the end');
      assert.deepEqual([client.closed, server.closed], [['reset'], ['reset']]);
      assert.equal(server.ended, 0);
      assert.equal(server.text, '');
      assert.equal(client.stream.bufferedBytes, 0);
      await settle(client, server);
    });

    it('can be destroyed in every handler', async () => {
      onAccept = (recorder) => recorder.stream.destroy();
      accepted.length = 0;
      const refusedAtOnce = dial();
      await world.until(() => refusedAtOnce.closed.length > 0, 'the end');
      await world.until(() => accepted[0]!.closed.length > 0, 'the end');
      onAccept = () => {};
      await settle(refusedAtOnce, accepted[0]!);

      const [client, server] = await pair();
      server.onBytes = () => server.stream.destroy();
      client.stream.write(bytes('bang'));
      await world.until(() => client.closed.length + server.closed.length === 2, 'the end');
      await settle(client, server);
    });

    it('transfers a megabyte in pieces of odd sizes', async () => {
      const random = new Prng(1);
      const sent = random.bytes(1_000_000);
      const [client, server] = await pair();
      for (let at = 0; at < sent.length;) {
        const to = Math.min(sent.length, at + 1 + random.below(40_000));
        client.stream.write(sent.subarray(at, to));
        at = to;
        if (random.chance(0.3)) await world.pass(0);
      }
      client.stream.end();
      await world.until(() => server.ended === 1, 'all of it');
      assert.deepEqual(server.bytes, sent);
      await settle(client, server);
    });

    it('slows the sender down if the receiver does not read', { skip: slow }, async () => {
      const [client, server] = await pair();
      server.stream.pause();
      const piece = new Uint8Array(1 << 20).fill(7);
      for (let i = 0; i < 24; i++) client.stream.write(piece);
      assert.ok(client.stream.bufferedBytes > 0);
      await world.pass(30);
      const stuck = client.stream.bufferedBytes;
      assert.ok(stuck > 1 << 20, `${stuck} bytes wait`);
      const before = server.chunks.length;
      await world.pass(10);
      assert.equal(server.chunks.length, before, 'paused is paused');
      assert.equal(client.drained, 0);
      server.calling(() => server.stream.resume());
      await world.until(() => client.drained > 0, 'the drain');
      assert.equal(client.stream.bufferedBytes, 0);
      const total = () => server.chunks.reduce((sum, chunk) => sum + chunk.length, 0);
      await world.until(() => total() === 24 << 20, 'all of it');
      await settle(client, server);
    });

    it('reports a drain also if everything is taken at once', async () => {
      const [client, server] = await pair();
      for (const [from, to] of [
        [client, server],
        [server, client],
      ] as const) {
        const large = new Uint8Array(100_000);
        from.calling(() => from.stream.write(large));
        await world.until(() => to.bytes.length === large.length, 'the bytes');
        await world.until(() => from.drained > 0, 'the drain');
        // A link's credits arrive before this reply. Without them, even a short write waits, and drains.
        to.stream.write(bytes('taken'));
        await world.until(() => from.text.endsWith('taken'), 'the reply');
        from.chunks = [];
        assert.equal(from.drained, 1);
        from.stream.write(bytes('little'));
        await world.until(() => to.text.endsWith('little'), 'the rest');
        assert.equal(from.drained, 1);
      }
      await settle(client, server);
    });

    const { tap } = world;
    if (tap !== null)
      it('delivers the writes of a blocked thread', async (t) => {
        const way = await tap({ ...listener.address, host: world.serverHost });
        t.after(() => way.close());
        accepted.length = 0;
        const client = new Recorder();
        client.stream = world.client.connect(way.address, client, 60_000);
        client.stream.write(bytes('>'));
        await world.until(() => accepted[0]?.text === '>', 'a connection');
        const server = accepted[0]!;
        server.stream.write(bytes('>'));
        await world.until(() => client.text === '>', 'the answer');
        for (const [from, to] of [
          [client, server],
          [server, client],
        ] as const) {
          for (const digit of '12345') {
            const send = () => {
              from.stream.write(bytes(digit));
              from.stream.flush();
            };
            assert.ok(
              way.passesWhileBlocked(() => from.calling(send), to),
              `write ${digit}`,
            );
          }
          await world.until(() => to.text === '>12345', 'the bytes');
        }
        await settle(client, server);
      });

    it('delivers chunks as plain Uint8Arrays', async () => {
      const [client, server] = await pair();
      client.stream.write(bytes('abc'));
      await world.until(() => server.text === 'abc', 'the bytes');
      const chunk = server.chunks[0]!;
      const copy = chunk.slice(0, 1);
      chunk[0] = 0;
      assert.equal(copy[0], 97);
      await settle(client, server);
    });

    it('stops accepting when the listener closes, and keeps open connections', async () => {
      const own = await listen();
      accepted.length = 0;
      const address = { host: world.serverHost, port: own.listener.address.port };
      const client = dial(address);
      await world.until(() => client.opened === 1 && accepted.length === 1, 'a connection');
      own.listener.close();
      await world.pass(5);
      const late = dial(address);
      await world.until(() => late.closed.length > 0, 'a refusal');
      assert.deepEqual(late.closed, ['refused']);
      client.stream.write(bytes('still here'));
      await world.until(() => accepted[0]!.text === 'still here', 'the bytes');
      await settle(client, accepted[0]!);
    });
  });
}
