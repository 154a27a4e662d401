// The cases of bridge.test.ts that need a process of their own.
import { writeSync } from 'node:fs';
import type { Stream } from '../../../src/platform/network.ts';
import { Recorder } from '../../conformance/network.ts';
import { pass, until } from '../host.ts';
import { bridgedNetwork, HOST } from './bridged-network.ts';

const network = bridgedNetwork();
const accepted: Recorder[] = [];
const accept = (stream: Stream) => {
  accepted.push(Object.assign(new Recorder(), { stream }));
  return accepted.at(-1)!;
};
const listener = network.listen({ host: HOST, port: 0 }, accept, () => {});
await until(() => listener.address.port > 0, 'listening');

async function pair(): Promise<readonly [Recorder, Recorder]> {
  const client = new Recorder();
  client.stream = network.connect(listener.address, client, 60_000);
  client.stream.write(new Uint8Array(1));
  await until(() => accepted[0]?.chunks.length === 1, 'a connection');
  return [client, accepted.pop()!];
}

async function throwInHandler(): Promise<void> {
  const [client, server] = await pair();
  server.onBytes = () => {
    writeSync(1, 'onBytes\n');
    throw new Error('a bug in a handler');
  };
  // These are several records, which arrive in one read.
  client.stream.write(new Uint8Array(20_000));
  await pass(1000);
}

const ENDINGS: readonly ((client: Stream, server: Stream) => void)[] = [
  (client, server) => [client.end(), server.end()],
  (client) => client.destroy(),
  (client, server) => [server.end(), server.destroy(), client.end()],
  (client, server) => {
    client.pause();
    server.write(new Uint8Array(8_000_000));
    server.end();
    client.destroy();
  },
];

async function closeOne(at: number): Promise<WeakRef<object>[]> {
  const ends = await pair();
  const bridges = ends.map(({ stream }) => new WeakRef(Reflect.get(stream, 'sockets').bridge));
  ENDINGS[at % ENDINGS.length]!(ends[0].stream, ends[1].stream);
  await until(() => ends.every(({ closed }) => closed.length > 0), 'the end');
  return bridges;
}

async function closeMany(): Promise<void> {
  const bridges: WeakRef<object>[] = [];
  for (let at = 0; at < 40; at++) bridges.push(...(await closeOne(at)));
  for (let time = 0; time < 5; time++) {
    await pass(10);
    globalThis.gc!();
  }
  console.log(`${bridges.length} closed, ${bridges.filter((one) => one.deref()).length} in memory`);
}

await (process.argv[2] === 'throw' ? throwInHandler() : closeMany());
listener.close();
process.exit();
