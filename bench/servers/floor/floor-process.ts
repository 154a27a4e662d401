// The floor: only the work that a replicated, durable SET can't avoid in Node.js. A fixed leader
// parses the command and sends it to two followers. All three processes checksum it, sync it to a
// log and store it in memory. The leader replies when two of the three have synced.
//
// It has no elections, recovery, snapshots, permissions, statistics or limits. So the difference
// between the floor and three nodes is the price of DKVS, not that of replication.
//
//   follower FILE PORT
//   leader FILE PORT FOLLOWER_PORT FOLLOWER_PORT
//
// It prints "ready", and exits when its standard input closes.

import process from 'node:process';
import { NodeNetwork } from '../../../src/nodejs/network/network.ts';
import type { Stream, StreamHandlers } from '../../../src/platform/network.ts';
import { Follower } from './follower.ts';
import { Leader } from './leader.ts';
import { type LogFile, RingFile } from './log.ts';

type OnBytes = StreamHandlers['onBytes'];

const HOST = '127.0.0.1';
const CONNECT_TIMEOUT_MS = 10_000;
const ignored = { onOpen() {}, onEnd() {}, onDrain() {}, onClose() {} };

const network = new NodeNetwork((error) => {
  throw error;
});

function listen(port: number, accept: (stream: Stream) => OnBytes): void {
  network.listen(
    { host: HOST, port },
    (stream) => ({ ...ignored, onBytes: accept(stream), onEnd: () => stream.end() }),
    (error) => {
      if (error !== null) throw new Error(`the floor can't listen on port ${port}: ${error}`);
      process.stdout.write('ready\n');
    },
  );
}

function connect(port: number, onBytes: OnBytes): Promise<Stream> {
  return new Promise((resolve, reject) => {
    const onOpen = () => resolve(stream);
    const onClose = (reason: string) =>
      reject(new Error(`the floor can't reach its follower on port ${port}: ${reason}`));
    const handlers = { ...ignored, onBytes, onOpen, onClose };
    const stream = network.connect({ host: HOST, port }, handlers, CONNECT_TIMEOUT_MS);
  });
}

function follow(file: LogFile, port: number): void {
  listen(port, (leader) => {
    const follower = new Follower(file, leader);
    return (chunk) => follower.onBytes(chunk);
  });
}

async function lead(file: LogFile, port: number, followerPorts: readonly number[]): Promise<void> {
  // A follower sends nothing before it has got a batch.
  const leader: Leader = new Leader(file, [
    await connect(followerPorts[0]!, (chunk) => fromFirst(chunk)),
    await connect(followerPorts[1]!, (chunk) => fromSecond(chunk)),
  ]);
  const fromFirst = leader.acknowledgementsOf(0);
  const fromSecond = leader.acknowledgementsOf(1);
  listen(port, (client) => leader.addClient(client));
}

process.stdin.on('end', () => process.exit()).resume();
const [role, path, ...rest] = process.argv.slice(2);
const [port, ...followerPorts] = rest.map(Number);
if (role === 'follower') follow(new RingFile(path!), port!);
else if (role === 'leader') await lead(new RingFile(path!), port!, followerPorts);
else throw new Error(`unknown role ${role}`);
