import assert from 'node:assert/strict';
import { FakeIo } from '../../cli/fake-io.ts';
import { runDkvs } from '../../cli/run-dkvs.ts';
import { page } from '../../structure/documents.ts';
import type { Cluster } from '../cluster.ts';
import { PATIENT } from '../program.ts';

interface Rates {
  readonly count: number;
  readonly commandsPerSecond: number;
  readonly msPerSecond: number;
  readonly timeShare: number;
  readonly inBytesPerSecond: number;
  readonly outBytesPerSecond: number;
}

/** What `dkvs top --json` prints. */
export interface Top {
  readonly nodes: readonly { name: string; isLeader: boolean; error: string | null }[];
  readonly programs: readonly (Rates & {
    readonly user: string;
    readonly name: string | null;
    readonly address: string;
    readonly gateway: string | null;
    readonly connections: number;
  })[];
  readonly commands: readonly (Rates & { readonly name: string })[];
  readonly keys: readonly (Rates & { readonly database: number; readonly key: string })[];
  readonly errors: readonly Readonly<Record<string, string | number | null>>[];
}

/** The environment of `admin`. */
export function operatorIo(cluster: Cluster): FakeIo {
  const io = new FakeIo();
  Object.assign(io.env, PATIENT, cluster.environment);
  return io;
}

/** The permissions of Production's user `monitor`. */
export const MONITOR_RULES: readonly string[] = /^ACL SETUSER monitor on >\$\(.*?\) (.*)$/m
  .exec(page('docs/operating/production.md').text)![1]!
  .split(' ');

/** Creates a user, and returns its environment. */
export async function ioOfUser(
  cluster: Cluster,
  user: string,
  rules: readonly string[],
): Promise<FakeIo> {
  await cluster.client.command(['ACL', 'SETUSER', user, 'reset', 'on', '>secret', ...rules]);
  await cluster.caughtUp();
  const io = operatorIo(cluster);
  Object.assign(io.env, {
    DKVS_USER: user,
    DKVS_PASSWORD: 'secret',
    DKVS_PASSWORD_FILE: undefined,
  });
  return io;
}

export async function dkvs(cluster: Cluster, line: string, io: FakeIo = operatorIo(cluster)) {
  const { code, out, err } = await runDkvs(line.split(' '), { io });
  return { code, stdout: out, stderr: err };
}

export async function top(cluster: Cluster, seconds = 1): Promise<Top> {
  const { code, stdout, stderr } = await dkvs(cluster, `top --seconds ${seconds} --json`);
  assert.equal(code, 0, stderr);
  return JSON.parse(stdout);
}

/** The row with the highest value in a column. */
export const highest = <Row>(rows: readonly Row[], column: keyof Row): Row =>
  rows.reduce((best, row) => (row[column] > best[column] ? row : best));
