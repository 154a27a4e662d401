import type { Link } from '../link.ts';
import { adding, times } from './case.ts';

/** Opens a connection that has logged in. */
type Connect = () => Promise<Link>;

/** A case with several connections. */
export interface Scene {
  readonly title: string;
  /** The requests in one run of the job. */
  readonly requests: number;
  /** Opens the connections. @returns the job */
  prepare(connect: Connect, value: Uint8Array): Promise<() => Promise<unknown>>;
}

const linksOf = (connect: Connect, count: number): Promise<Link[]> =>
  Promise.all(times(count, connect));

/** Each client sends its commands in one write, and waits for the replies. */
const clients = (count: number, commands: string): Scene => ({
  title: `${count} clients, ${commands}`,
  requests: count,
  async prepare(connect) {
    const links = await linksOf(connect, count);
    const requests = times(count, (i) =>
      commands.split('; ').map((line) => line.replace('key', `key:${i}`).split(' ')),
    );
    return () => Promise.all(links.map((link, i) => link.ask(requests[i]!)));
  },
});

const fanout = (subscribers: number, messages: number, subscribe: string): Scene => ({
  title: `${messages} PUBLISH to ${subscribers} × ${subscribe}`,
  requests: messages,
  async prepare(connect, value) {
    const [publisher, ...links] = await linksOf(connect, 1 + subscribers);
    for (const link of links) await link.ask([subscribe.split(' ')]);
    const batch = times(messages, () => ['PUBLISH', 'news', value]);
    return () =>
      Promise.all([publisher!.ask(batch), ...links.map((link) => link.receive(messages))]);
  },
});

/** The workers wait before the producer sends. */
const workers = (count: number, take: string, put: string, ...first: string[]): Scene => ({
  title: `${take}, ${count} waiting`,
  requests: count,
  async prepare(connect) {
    const [producer, ...links] = await linksOf(connect, 1 + count);
    for (const line of first) await producer!.ask([line.split(' ')]);
    const batch = times(count, (i) => put.replace('{i}', `${i}`).split(' '));
    const produce = async (): Promise<void> => {
      await producer!.ask([['PING']]);
      await producer!.ask(batch);
    };
    return () => Promise.all([...links.map((link) => link.ask([take.split(' ')])), produce()]);
  },
});

const SCANNED_KEYS = 10_000;

/** DKVS returns more keys per call than Redis, so only whole scans compare. */
const wholeScan: Scene = {
  title: `a whole SCAN of ${SCANNED_KEYS} keys`,
  requests: 1,
  async prepare(connect) {
    const link = await connect();
    await link.ask(adding('MSET', SCANNED_KEYS, (i) => [`key:${i}`, 'value']));
    return async () => {
      let cursor = '0';
      do {
        await link.ask([['SCAN', cursor]]);
        cursor = link.head.split('\r\n')[2]!;
      } while (cursor !== '0');
    };
  },
};

const shortConnections: Scene = {
  title: 'connect, AUTH, GET, QUIT',
  requests: 1,
  prepare: async (connect) => async () => {
    const link = await connect();
    await link.ask([['GET', 'key']]);
    await link.ask([['QUIT']]);
    link.close();
  },
};

export const scenes: readonly Scene[] = [
  ...['GET key', 'SET key value', 'MULTI; INCR key; EXPIRE key 1000; EXEC'].map((commands) =>
    clients(64, commands),
  ),
  ...[fanout(1, 1, 'SUBSCRIBE news'), fanout(1, 100, 'SUBSCRIBE news')],
  ...[fanout(50, 1, 'SUBSCRIBE news'), fanout(50, 100, 'SUBSCRIBE news')],
  fanout(50, 100, 'PSUBSCRIBE n*'),
  ...[1, 20].map((count) => workers(count, 'BLPOP jobs 0', 'RPUSH jobs job')),
  workers(20, 'BZPOPMIN jobs 0', 'ZADD jobs 1 job{i}'),
  workers(
    20,
    'XREADGROUP GROUP group ann COUNT 1 BLOCK 0 NOACK STREAMS jobs >',
    'XADD jobs MAXLEN 100 * f v',
    'XGROUP CREATE jobs group $ MKSTREAM',
  ),
  wholeScan,
  shortConnections,
];
