// One step of a write in a process of its own, without consensus or state:
//
//   answer-net PORT         counts commands and answers each with +OK, with plain node:net
//   answer PORT             the same with the sockets of DKVS
//   answer-etcd PORT        answers each call of etcd's protocol with an empty message
//   log PORT FILE RECORD    writes RECORD bytes per command to FILE, in the batches of the log, and
//                           syncs them before it answers
//
// It prints "ready", and exits when its standard input closes.

import { openSync, writeSync } from 'node:fs';
import { createServer } from 'node:net';
import { basename, dirname } from 'node:path';
import process from 'node:process';
import { NodeDisk } from '../../src/nodejs/files/disk.ts';
import { installNodeNative } from '../../src/nodejs/native.ts';
import { NodeNetwork } from '../../src/nodejs/network/network.ts';
import type { DiskFile } from '../../src/platform/disk.ts';
import type { Stream } from '../../src/platform/network.ts';
import { batchExtent } from '../../src/storage/log/batch.ts';
import { CallAnswerer } from '../load/etcd/call-answerer.ts';
import { RespCounter } from '../load/resp-counter.ts';

/** The size of a log segment; this one is overwritten from the start when it is full. */
const SEGMENT_BYTES = 16 * 1024 * 1024;
/** Like the log, larger batches are written by libuv's thread pool to keep the event loop free. */
const WRITE_SYNC_BYTES_MAX = 64 * 1024;

const OK = Buffer.from('+OK\r\n');
const answers = (count: number): Uint8Array => Buffer.alloc(count * OK.length, OK);

/** Writes and syncs one batch at a time. */
class BaselineLog {
  private readonly file: DiskFile;
  private readonly bytes = new Uint8Array(SEGMENT_BYTES / 4).fill(0x5a);
  private offset = 0;

  constructor(path: string) {
    const file = openSync(path, 'w');
    writeSync(file, new Uint8Array(SEGMENT_BYTES));
    this.file = new NodeDisk(dirname(path)).open(basename(path));
    this.file.syncSync();
  }

  write(bodyBytes: number, done: () => void): void {
    const batch = this.bytes.subarray(0, batchExtent(bodyBytes));
    if (this.offset + batch.length > SEGMENT_BYTES) this.offset = 0;
    const offset = this.offset;
    this.offset += batch.length;
    const synced = (error: Error | null) => {
      if (error !== null) throw error;
      done();
    };
    if (batch.length <= WRITE_SYNC_BYTES_MAX) {
      this.file.writeSync(offset, batch);
      this.file.sync(synced);
    } else {
      this.file.write(offset, [batch], (error) => {
        if (error !== null) throw error;
        this.file.sync(synced);
      });
    }
  }
}

/** Commands that arrive during a sync form the next batch. */
class GroupCommit {
  private readonly log: BaselineLog;
  private readonly recordBytes: number;
  private waiting: Map<Stream, number> = new Map();
  private isBusy = false;

  constructor(log: BaselineLog, recordBytes: number) {
    this.log = log;
    this.recordBytes = recordBytes;
  }

  add(stream: Stream, commands: number): void {
    this.waiting.set(stream, (this.waiting.get(stream) ?? 0) + commands);
    if (this.isBusy) return;
    this.isBusy = true;
    // After all reads that are ready in this turn of the event loop.
    setImmediate(() => this.commit());
  }

  private commit(): void {
    const batch = this.waiting;
    this.waiting = new Map();
    const commands = [...batch.values()].reduce((sum, count) => sum + count, 0);
    this.log.write(commands * this.recordBytes, () => {
      for (const [stream, count] of batch) stream.write(answers(count));
      if (this.waiting.size > 0) this.commit();
      else this.isBusy = false;
    });
  }
}

/** Counts the commands in each chunk. */
function commandCounter(): (chunk: Uint8Array) => number {
  let count = 0;
  const counter = new RespCounter(() => count++);
  return (chunk) => {
    count = 0;
    counter.feed(chunk);
    return count;
  };
}

function serveNet(port: number): void {
  const server = createServer({ noDelay: true }, (socket) => {
    const countOf = commandCounter();
    socket.on('data', (chunk: Buffer) => socket.write(answers(countOf(chunk))));
    socket.on('error', () => socket.destroy());
  });
  server.listen(port, '127.0.0.1', ready);
}

function serveEtcd(port: number): void {
  const server = createServer({ noDelay: true }, (socket) => {
    const answerer = new CallAnswerer((bytes) => socket.write(bytes));
    socket.on('data', (chunk: Buffer) => answerer.feed(chunk));
    socket.on('error', () => socket.destroy());
  });
  server.listen(port, '127.0.0.1', ready);
}

function serve(port: number, take: (stream: Stream, commands: number) => void): void {
  const network = new NodeNetwork((error) => {
    throw error;
  });
  const accept = (stream: Stream) => {
    const countOf = commandCounter();
    return {
      onOpen() {},
      onBytes(chunk: Uint8Array) {
        const commands = countOf(chunk);
        if (commands > 0) take(stream, commands);
      },
      onEnd: () => stream.end(),
      onDrain() {},
      onClose() {},
    };
  };
  network.listen({ host: '127.0.0.1', port }, accept, (error) => {
    if (error !== null) throw new Error(error);
    ready();
  });
}

function ready(): void {
  process.stdout.write('ready\n');
}

installNodeNative();
process.stdin.on('end', () => process.exit()).resume();
const [mode, ...args] = process.argv.slice(2);
if (mode === 'answer-net') serveNet(Number(args[0]));
else if (mode === 'answer') serve(Number(args[0]), (stream, count) => stream.write(answers(count)));
else if (mode === 'answer-etcd') serveEtcd(Number(args[0]));
else if (mode === 'log') {
  const commit = new GroupCommit(new BaselineLog(args[1]!), Number(args[2]));
  serve(Number(args[0]), (stream, count) => commit.add(stream, count));
} else throw new Error(`unknown mode ${mode}`);
