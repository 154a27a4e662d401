import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { eachLine } from '../../../../src/cli/output/each-line.ts';
import { ROOT } from '../../../structure/sources.ts';
import { mayMiss } from '../../../tools.ts';
import type { Command, Program } from '../../program.ts';
import { buildGoRedis } from '../../redis/failover/drivers.ts';
import {
  CELERY_PYTHON,
  killGroup,
  missingPackage,
  PYTHON,
  RUBY,
  startInGroup,
} from '../../redis/sentinel/programs.ts';
import { missingQueues } from '../../redis/sentinel/queues.ts';
import type { Library, Reports, User } from '../faults/users.ts';

const PROGRAMS = join(ROOT, 'test', 'real', 'gateway', 'subscribers', 'programs');
const PAUSE_MS = 50;
/** More numbers than a program publishes in one step. */
const NEW_NUMBERS = 4;

interface Row {
  readonly name: string;
  readonly command: Command;
  readonly streams: readonly string[];
  /** Whether the program also runs a second time, with the name `worker`. */
  readonly hasWorker?: boolean;
  /** Whether the library calls back in several threads, and so changes the order itself. */
  readonly isUnordered?: boolean;
}

const goProgram = buildGoRedis(mkdtempSync(join(tmpdir(), 'dkvs-go-')), join(PROGRAMS, 'go-redis'));
const node: Command = [process.execPath, join(PROGRAMS, 'listen.mjs')];
const ruby: Command = [RUBY, join(PROGRAMS, 'listen.rb')];
const python = (interpreter: string, file = 'listen.py'): Command => [
  interpreter,
  join(PROGRAMS, file),
];

const ALL = ['channel', 'pattern', 'shard'];
const ROWS: readonly Row[] = [
  { name: 'ioredis', command: node, streams: ALL },
  { name: 'node-redis-resp2', command: node, streams: ALL },
  { name: 'node-redis-resp3', command: node, streams: ALL },
  { name: 'redis-py-of-debian', command: python(PYTHON), streams: ['channel', 'pattern'] },
  { name: 'redis-py-of-celery', command: python(CELERY_PYTHON), streams: ALL },
  { name: 'go-redis', command: [goProgram!], streams: ALL },
  { name: 'redis-rb', command: ruby, streams: ['channel', 'pattern'] },
  { name: 'socket.io', command: node, streams: ['pattern', 'shard'] },
  { name: 'action-cable', command: ruby, streams: ['channel'], isUnordered: true },
  {
    name: 'celery',
    command: python(CELERY_PYTHON, 'results.py'),
    streams: ['result'],
    hasWorker: true,
  },
];

export const LISTENERS: readonly Library[] = ROWS.map((row) => ({
  name: row.name,
  start: (url, reports) => new Listener(row, url, reports),
}));

/** As `missingTool`, for all listeners. Socket.IO is installed together with BullMQ. */
export const missingListeners = (): string | false =>
  missingQueues() ||
  missingPackage('python3-redis') ||
  missingPackage('ruby-actioncable') ||
  (goProgram === null && mayMiss('go-redis', 'go-redis is not installed'));

interface Stream {
  readonly heard: Set<number>;
  /** The first number that is missing. */
  next: number;
  highest: number;
  heardMs: number | null;
}

/**
 * A program of programs/. It subscribes, publishes 1, 2, 3 and so on, and prints `STREAM NUMBER` for each
 * message that it gets. A stream is one kind of subscription, and must have each number once.
 */
class Listener implements User {
  readonly programs: readonly Program[];
  private readonly streams = new Map<string, Stream>();

  constructor(row: Row, url: URL, reports: Reports) {
    const { command, hasWorker, isUnordered, streams } = row;
    for (const name of streams)
      this.streams.set(name, { heard: new Set(), next: 1, highest: 0, heardMs: null });
    this.programs = [row.name, ...(hasWorker ? ['worker'] : [])].map((name) =>
      startInGroup([...command, url.href, `${PAUSE_MS}`, name], ROOT),
    );
    eachLine(this.programs[0]!.process.stdout!, (line) => {
      const [name = '', text] = line.split(' ');
      const stream = this.streams.get(name);
      if (stream === undefined) return reports.problem(line);
      const number = Number(text);
      if (stream.heard.has(number)) reports.problem(`${line} was repeated`);
      else if (!isUnordered && number !== stream.highest + 1) {
        reports.problem(`${line} after ${stream.highest}`);
        // The gap is reported, so nothing waits for it.
        stream.next = Math.max(stream.next, number);
      }
      stream.heard.add(number);
      stream.highest = Math.max(stream.highest, number);
      while (stream.heard.has(stream.next)) stream.next++;
      if (stream.heardMs !== null) reports.waited(performance.now() - stream.heardMs);
      stream.heardMs = performance.now();
    });
  }

  expectProgress(): () => readonly string[] {
    const goals = [...this.streams].map(([name, stream]) => ({
      name,
      stream,
      last: stream.highest + NEW_NUMBERS,
    }));
    return () =>
      goals
        .filter(({ last, stream }) => stream.next <= last)
        .map(({ name, stream }) => `${name} ${stream.next}`);
  }

  async close(): Promise<void> {
    await Promise.all(this.programs.map(killGroup));
  }
}
