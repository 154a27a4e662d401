import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { page } from '../../structure/documents.ts';
import { ROOT } from '../../structure/sources.ts';
import { mayMiss, missingTool } from '../../tools.ts';
import type { Command } from '../program.ts';
import { buildGoRedis } from '../redis/failover/drivers.ts';
import { missingPackage, PYTHON, RUBY } from '../redis/sentinel/programs.ts';
import { missingQueues, QUEUES, type QueueName } from '../redis/sentinel/queues.ts';
import { FAULTS } from './faults.ts';
import type { Mode, Site } from './site.ts';
import { Counter, Queue, type User } from './users.ts';

/** How a client fares in a fault, from best to worst. */
export const OUTCOMES = ['continues', 'subscriber waits', 'waits', 'stuck', 'exits'] as const;
export type Outcome = (typeof OUTCOMES)[number];

export const isWorse = (outcome: Outcome, than: Outcome): boolean =>
  OUTCOMES.indexOf(outcome) > OUTCOMES.indexOf(than);

export interface Row {
  readonly mode: Mode;
  readonly client: string;
  /** What the manual promises for each fault. */
  readonly promised: Readonly<Record<string, Outcome>>;
}

/** The rows are those of the manual's table, whose columns are the mode, the clients and the faults. */
export function documentedRows(): readonly Row[] {
  const [table] = /^\| `--follower` \| clients \|.*?\n\n/ms.exec(
    page('docs/from-redis/other-modes.md').text,
  )!;
  const [header, , ...lines] = table
    .trim()
    .split('\n')
    .map((line) => line.replace(/[`*]/g, '').slice(2, -2).split(' | '));
  const columnOf = (fault: string) => header!.findIndex((cell) => cell.split(', ').includes(fault));
  return lines.flatMap((cells) => {
    const outcomes = Object.keys(FAULTS).map((fault) => [fault, cells[columnOf(fault)]]);
    const mode = cells[0]!.includes('gateway') ? 'gateway' : (cells[0] as Mode);
    const row = { mode, promised: Object.fromEntries(outcomes) };
    return cells[1]!.split(', ').map((client) => ({ ...row, client }));
  });
}

const CLIENTS = join(ROOT, 'test', 'real', 'matrix', 'clients');
const goProgram = buildGoRedis(mkdtempSync(join(tmpdir(), 'dkvs-go-')), join(CLIENTS, 'go-redis'));

const PROGRAMS: Readonly<Record<string, Command>> = {
  'redis-cli': [process.execPath, join(CLIENTS, 'redis-cli.mjs')],
  ioredis: [process.execPath, join(CLIENTS, 'client.mjs'), 'ioredis'],
  'node-redis': [process.execPath, join(CLIENTS, 'client.mjs'), 'node-redis'],
  dkvs: [process.execPath, join(CLIENTS, 'client.mjs'), 'dkvs'],
  'redis-py': [PYTHON, join(CLIENTS, 'client.py')],
  'redis-rb': [RUBY, join(CLIENTS, 'client.rb')],
  'go-redis': [goProgram!],
};

const KINDS: Readonly<Record<Mode, string>> = {
  gateway: 'plain',
  redirect: 'cluster',
  proxy: 'cluster',
  standalone: 'plain',
  sentinel: 'sentinel',
};

export function startUser({ client, mode }: Row, { directory, ports }: Site): User {
  if (client in QUEUES) return new Queue(client as QueueName, directory);
  const command: Command = [...PROGRAMS[client]!, KINDS[mode], ...ports.map(String)];
  const subscriber = client === 'redis-cli' ? [] : (['subscriber'] as const);
  const isSimple = KINDS[mode] === 'cluster' || client === 'redis-cli' || client === 'dkvs';
  const forms = isSimple ? ['single'] : ['single', 'multi', 'pipeline'];
  const more = isSimple ? [] : (['overwrite', 'watch'] as const);
  return new Counter(command, directory, ['old', 'new', ...subscriber, ...more], forms);
}

/** As `missingTool`, for all programs of the matrix but go-redis. */
export const missingClients = (): string | false =>
  missingTool('haproxy', 'redis-cli') ||
  missingPackage('python3-redis') ||
  missingPackage('ruby-redis') ||
  missingQueues();

export const missingGoRedis = (): string | false =>
  goProgram === null && mayMiss('go-redis', 'go-redis is not installed, or Go is older than 1.21');
