import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Prng } from '../../src/base/prng.ts';
import type { Network } from '../../src/platform/network.ts';
import { defaultPipeOptions, SimNetwork } from '../../src/sim/platform/network.ts';
import { SimProcess } from '../../src/sim/platform/process.ts';
import { networkConformance, Recorder } from '../conformance/network.ts';
import { TestWorld } from './world.ts';

for (let seed = 1; seed <= 5; seed++) {
  const { scheduler, until, pass } = new TestWorld(seed);
  const net = new SimNetwork(scheduler);
  const [server, client] = [new SimProcess(scheduler), new SimProcess(scheduler)];
  const passesWhileBlocked = (send: () => void, receiver: Recorder) => {
    const sender = receiver.opened > 0 ? server : client;
    const before = receiver.chunks.length;
    send();
    sender.pause();
    const hasArrived = scheduler.runUntil(
      () => receiver.chunks.length > before,
      scheduler.nowMs + 1000,
    );
    sender.resume();
    return hasArrived;
  };
  networkConformance(`sim, seed ${seed}`, {
    server: net.attach('server', server),
    client: net.attach('client', client),
    serverHost: 'server',
    unreachable: { host: 'missing', port: 9 },
    until,
    pass,
    tap: async (address) => ({ address, passesWhileBlocked, close() {} }),
  });
}

/** Two hosts, a and b, and an open connection from a to b. */
class Two {
  readonly world: TestWorld;
  readonly net: SimNetwork;
  readonly a: { process: SimProcess; network: Network };
  readonly b: { process: SimProcess; network: Network };
  readonly dialer = new Recorder();
  readonly acceptor = new Recorder();

  constructor(seed = 1) {
    this.world = new TestWorld(seed);
    this.net = new SimNetwork(this.world.scheduler);
    this.a = this.host('a');
    this.b = this.host('b');
    this.b.network.listen(
      { host: 'b', port: 1 },
      (stream) => {
        this.acceptor.stream = stream;
        return this.acceptor;
      },
      () => {},
    );
    this.dialer.stream = this.a.network.connect({ host: 'b', port: 1 }, this.dialer);
    this.run(10);
    assert.equal(this.dialer.opened, 1);
  }

  dial(): Recorder {
    const recorder = new Recorder();
    recorder.stream = this.a.network.connect({ host: 'b', port: 1 }, recorder);
    return recorder;
  }

  run(ms: number): void {
    this.world.scheduler.run(this.world.scheduler.nowMs + ms);
  }

  private host(name: string): { process: SimProcess; network: Network } {
    const process = new SimProcess(this.world.scheduler);
    return { process, network: this.net.attach(name, process) };
  }
}

const bytes = (text: string) => new Uint8Array(Buffer.from(text));

describe('the simulated network', () => {
  it('delivers to a machine that was paused only with the next retransmission', () => {
    const two = new Two();
    two.net.pauseMachine('b');
    two.dialer.stream!.write(bytes('late'));
    const unanswered = two.dial();
    two.run(4000);
    assert.deepEqual([two.b.process.state, unanswered.opened], ['paused', 0]);
    two.net.resumeMachine('b');
    two.run(2100);
    assert.deepEqual([two.b.process.state, two.acceptor.text], ['running', '']);
    two.run(200);
    assert.equal(two.acceptor.text, 'late');
  });

  it('splits and joins data at any place', () => {
    const two = new Two();
    const sent = new Prng(2).bytes(20_000);
    for (let at = 0; at < sent.length; at += 10) {
      two.dialer.stream.write(sent.subarray(at, at + 10));
      if (at % 1000 === 0) two.run(0.1);
    }
    two.run(1000);
    assert.deepEqual(two.acceptor.bytes, sent);
    const lengths = two.acceptor.chunks.map((chunk) => chunk.length);
    assert.ok(lengths.some((length) => length % 10 !== 0));
    assert.ok(lengths.some((length) => length > 100));
  });

  it('behaves the same for the same seed, and differently for another', () => {
    const run = (seed: number) => {
      const two = new Two(seed);
      for (let i = 0; i < 50; i++) two.dialer.stream.write(new Uint8Array(10_000));
      two.run(100);
      return two.acceptor.chunks.map((chunk) => chunk.length).join();
    };
    assert.equal(run(7), run(7));
    assert.notEqual(run(7), run(8));
  });

  it('delivers data from before and during a cut after TCP’s next retransmission', () => {
    const two = new Two();
    two.dialer.stream.write(bytes('before '));
    two.net.cut('a', 'b');
    two.run(300);
    two.dialer.stream.write(bytes('during'));
    two.run(3000);
    assert.equal(two.acceptor.text, '');
    const late = two.dial();
    two.run(499);
    assert.deepEqual(late.closed, []);
    two.run(2);
    assert.deepEqual(late.closed, ['unreachable']);
    two.net.heal('a', 'b');
    two.run(100);
    assert.equal(two.acceptor.text, '', 'TCP waits for its next retransmission');
    two.run(6400);
    assert.equal(two.acceptor.text, 'before during');
    assert.deepEqual([two.dialer.closed, two.acceptor.closed], [[], []]);
  });

  it('gives up a connection after 15 minutes without an answer', () => {
    const two = new Two();
    two.net.cut('a', 'b');
    two.dialer.stream.write(bytes('lost'));
    two.run(924_000);
    assert.deepEqual(two.dialer.closed, []);
    two.run(240_000);
    assert.deepEqual(two.dialer.closed, ['reset']);
    assert.deepEqual(two.acceptor.closed, [], 'an end that sends nothing does not notice');
  });

  it('continues in the other direction of a one-way cut until the window is full', () => {
    const two = new Two();
    two.net.cutOneWay('b', 'a');
    two.dialer.stream.write(bytes('heard'));
    two.acceptor.stream.write(bytes('not heard'));
    two.run(100);
    assert.equal(two.acceptor.text, 'heard');
    assert.equal(two.dialer.text, '');
    const more = new Uint8Array(2 * defaultPipeOptions.windowBytes);
    two.dialer.stream.write(more);
    two.run(1000);
    assert.equal(two.acceptor.bytes.length, defaultPipeOptions.windowBytes, 'no acknowledgement');
    two.net.healAll();
    two.run(5000);
    assert.equal(two.acceptor.bytes.length, 5 + more.length);
    assert.equal(two.dialer.text, 'not heard');
  });

  it('resets the connections of a killed process, and refuses new ones', () => {
    const two = new Two();
    two.b.process.kill();
    two.net.resetAll('b');
    two.run(5);
    assert.deepEqual(two.dialer.closed, ['reset']);
    assert.deepEqual(two.acceptor.closed, [], 'a dead process hears nothing');
    const late = two.dial();
    two.run(5);
    assert.deepEqual(late.closed, ['refused']);
  });

  it('answers with a reset if an end that missed the first one sends data', () => {
    const two = new Two();
    two.net.cut('a', 'b');
    two.b.process.kill();
    two.net.resetAll('b');
    two.run(5);
    two.net.heal('a', 'b');
    two.run(10_000);
    assert.deepEqual(two.dialer.closed, [], 'half open');
    two.dialer.stream.write(bytes('anybody?'));
    two.run(5);
    assert.deepEqual(two.dialer.closed, ['reset']);
  });

  it('connects to a paused process, which reads after it resumes', () => {
    const two = new Two();
    two.b.process.pause();
    two.dialer.stream.write(bytes('wake '));
    two.dialer.stream.write(bytes('up'));
    const late = two.dial();
    two.run(1000);
    assert.equal(late.opened, 1, 'its kernel still accepts');
    assert.equal(two.acceptor.text, '');
    two.b.process.resume();
    two.run(10);
    assert.equal(two.acceptor.text, 'wake up');
  });
});

it('the simulated network reports a buffer that changes while it is being sent', () => {
  for (const length of [1, 300_000]) {
    const two = new Two();
    const bytes = new Uint8Array(length);
    two.dialer.stream!.write(Uint8Array.of(7));
    two.dialer.stream!.write(bytes);
    bytes[0] = 1;
    assert.throws(() => two.run(1000), /a buffer changed while it was being written to a socket/);
  }
});
