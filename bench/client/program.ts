import process from 'node:process';
import { Redis } from 'ioredis';
import { connect } from '../../src/api/index.ts';

/** The only argument of this program, as JSON. */
export interface Task {
  readonly library: 'dkvs' | 'ioredis';
  /** All calls at once, many callers with one call each, or one caller. */
  readonly pattern: 'burst' | 'callers' | 'serial';
  readonly command: 'set' | 'get';
  readonly count: number;
  /** `host:port` of all nodes, the leader first. */
  readonly nodes: readonly string[];
}

/** What it prints, as JSON. */
export interface Result {
  readonly perSecond: number;
  /** Processor time of this process for one command. */
  readonly cpuMicros: number;
}

const CALLERS = 256;
const KEYS = 10_000;
/** Compiles the code and opens the connections. */
const WARM_UP = 0.2;

const { command, count, library, nodes, pattern } = JSON.parse(process.argv[2]!) as Task;

const keyOf = (i: number): string => `key:${i % KEYS}`;

interface Subject {
  call(i: number): Promise<unknown>;
  close(): void;
}

function dkvs(): Subject {
  const db = connect(nodes);
  const call = (i: number) => (command === 'set' ? db.set(keyOf(i), 'value') : db.get(keyOf(i)));
  return { call, close: () => db.close() };
}

function ioredis(): Subject {
  const [host, port] = nodes[0]!.split(':');
  const redis = new Redis(Number(port), host!);
  const call = (i: number) =>
    command === 'set' ? redis.set(keyOf(i), 'value') : redis.get(keyOf(i));
  return { call, close: () => redis.disconnect() };
}

const subject = library === 'dkvs' ? dkvs() : ioredis();

async function run(calls: number): Promise<void> {
  if (pattern === 'burst') {
    await Promise.all(Array.from({ length: calls }, (_, i) => subject.call(i)));
    return;
  }
  let next = 0;
  const caller = async () => {
    while (next < calls) await subject.call(next++);
  };
  await Promise.all(Array.from({ length: pattern === 'serial' ? 1 : CALLERS }, caller));
}

await run(Math.ceil(count * WARM_UP));
const [startMs, start] = [performance.now(), process.cpuUsage()];
await run(count);
const { system, user } = process.cpuUsage(start);
const result: Result = {
  perSecond: (count / (performance.now() - startMs)) * 1000,
  cpuMicros: (system + user) / count,
};
process.stdout.write(JSON.stringify(result));
subject.close();
