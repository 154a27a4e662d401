import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { describe, it } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { openSocket } from '../../bench/load/open-socket.ts';
import { Undo } from '../../bench/runner/undo.ts';
import { startFloor } from '../../bench/servers/baselines.ts';
import { Follower } from '../../bench/servers/floor/follower.ts';
import { Leader } from '../../bench/servers/floor/leader.ts';
import type { LogFile } from '../../bench/servers/floor/log.ts';
import { encodeRequest } from '../../src/protocol/resp/request-writer.ts';
import { slow } from '../amount.ts';
import { reservePorts } from '../real/ports.ts';
import { sleep, until } from '../until.ts';

const OK = '+OK\r\n';
const requests = (...commands: readonly (readonly string[])[]): Buffer =>
  Buffer.concat(commands.map((words) => encodeRequest(words)));

/** A log whose syncs end when the test says so. */
class HeldFile implements LogFile {
  private done: (() => void) | null = null;

  writeAndSync(_: readonly Buffer[], done: () => void): void {
    this.done = done;
  }

  async finishSync(): Promise<void> {
    const { done } = this;
    assert.ok(done !== null, 'no sync is in flight');
    this.done = null;
    done();
    await nextTurn();
  }
}

/** The floor in one process. Its connections deliver `pieceBytes` at a time, in reused memory. */
class Scene {
  /** The leader's first. */
  readonly files = [new HeldFile(), new HeldFile(), new HeldFile()] as const;
  readonly followers: readonly [Follower, Follower];
  replies = '';
  private readonly pieceBytes: number;
  private readonly fromClient: (chunk: Uint8Array) => void;

  constructor(pieceBytes = 65_536) {
    this.pieceBytes = pieceBytes;
    const toFollower = (i: 0 | 1) => this.link((chunk) => this.followers[i].onBytes(chunk));
    const leader = new Leader(this.files[0], [toFollower(0), toFollower(1)]);
    this.followers = [
      new Follower(this.files[1], this.link(leader.acknowledgementsOf(0))),
      new Follower(this.files[2], this.link(leader.acknowledgementsOf(1))),
    ];
    this.fromClient = leader.addClient(
      this.link((chunk) => {
        this.replies += Buffer.from(chunk).toString('latin1');
      }),
    );
  }

  async send(...commands: readonly (readonly string[])[]): Promise<void> {
    this.link(this.fromClient).write(requests(...commands));
    await nextTurn();
  }

  async syncAll(): Promise<void> {
    for (const file of this.files) await file.finishSync();
  }

  private link(onBytes: (chunk: Uint8Array) => void) {
    const write = (bytes: Uint8Array) => {
      for (let at = 0; at < bytes.length; at += this.pieceBytes) {
        const piece = new Uint8Array(bytes.subarray(at, at + this.pieceBytes));
        onBytes(piece);
        piece.fill(0);
      }
    };
    return { write, flush() {} };
  }
}

describe('the floor', () => {
  it('replies when any two of its three logs have synced, and not before', {
    skip: slow,
  }, async () => {
    for (const first of [0, 1, 2] as const) {
      for (const second of ([0, 1, 2] as const).filter((other) => other !== first)) {
        const scene = new Scene();
        await scene.send(['SET', 'a', '1']);
        await scene.files[first].finishSync();
        assert.equal(scene.replies, '', `after log ${first}`);
        await scene.files[second].finishSync();
        assert.equal(scene.replies, OK, `after logs ${first} and ${second}`);
      }
    }
  });

  it("doesn't count a sync that began before a write arrived", async () => {
    const scene = new Scene();
    await scene.send(['SET', 'a', '1']);
    await scene.send(['SET', 'b', '2'], ['SET', 'c', '3']);
    await scene.syncAll();
    assert.equal(scene.replies, OK);
    await scene.syncAll();
    assert.equal(scene.replies, OK.repeat(3));
  });

  for (const [pieceBytes, largeBytes] of [
    [1, 300],
    [7, 300],
    [65_536, 1_500_000],
  ] as const) {
    it(`stores what it was sent in pieces of ${pieceBytes} bytes, on all three`, {
      skip: slow,
    }, async () => {
      const scene = new Scene(pieceBytes);
      const expected = { shrunk: '', grown: 'x'.repeat(largeBytes), kept: 'a\r\nb' };
      await scene.send(['SET', 'shrunk', 'long'], ['SET', 'grown', '1'], ['SET', 'kept', 'a\r\nb']);
      await scene.syncAll();
      await scene.send(['SET', 'shrunk', ''], ['SET', 'grown', expected.grown]);
      await scene.syncAll();
      // The followers learn of a commit with the next batch.
      await scene.send(['SET', 'uncommitted', '1']);
      for (const [key, value] of [...Object.entries(expected), ['uncommitted', null] as const]) {
        scene.replies = '';
        await scene.send(['GET', key]);
        assert.ok(
          scene.replies === (value === null ? '$-1\r\n' : `$${value.length}\r\n${value}\r\n`),
          key,
        );
        for (const { store } of scene.followers) assert.ok(store.get(key) === value, key);
      }
    });
  }

  it('waits while both followers are stopped, as real processes', { skip: slow }, async (t) => {
    const undo = new Undo();
    t.after(() => undo.run());
    const directory = mkdtempSync(join(tmpdir(), 'floor-'));
    const { first: port } = await reservePorts();
    const { pids, logs } = await startFloor({ directory, onEnd: (step) => undo.add(step) }, port);
    const socket = await openSocket(port, null);
    undo.add(async () => void socket.destroy());
    let replies = '';
    socket.setEncoding('latin1').on('data', (chunk: string) => {
      replies += chunk;
    });
    const logsWithWrite = () => logs.map((log) => readFileSync(log).includes('greetinghello'));

    for (const pid of pids.slice(1)) process.kill(pid, 'SIGSTOP');
    socket.write(requests(['SET', 'greeting', 'hello']));
    await until(
      () => logsWithWrite()[0]!,
      () => "the write in the leader's log",
    );
    await sleep(300);
    assert.equal(replies, '');

    process.kill(pids[2]!, 'SIGCONT');
    await until(
      () => replies === OK,
      () => 'the reply',
    );
    assert.deepEqual(logsWithWrite(), [true, false, true]);
    socket.write(requests(['GET', 'greeting']));
    await until(
      () => replies === `${OK}$5\r\nhello\r\n`,
      () => `the value, after ${replies}`,
    );
  });
});
