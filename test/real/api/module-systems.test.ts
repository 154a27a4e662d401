import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it } from 'node:test';
import { ROOT } from '../../structure/sources.ts';

const COMPILER = join(ROOT, 'node_modules', 'typescript', 'bin', 'tsc');

const PROGRAM = `import { connect, type Database, ReplyError, type TypedMap } from 'dkvs';
import { connect as connectClient, type Client } from 'dkvs/client';
import { type EmbeddedNode, startNode } from 'dkvs/server';
import { testCluster } from 'dkvs/testing';

interface Job { readonly attempts: number }
export const others: [typeof connectClient, typeof startNode, typeof connect, Client?, EmbeddedNode?] = [
  connectClient, startNode, connect,
];
async function main(): Promise<void> {
  const cluster = await testCluster({ nodes: 1 });
  const db: Database = cluster.connect();
  const jobs: TypedMap<Job> = db.map<Job>('job:');
  await jobs.set('1', { attempts: 2 });
  const attempts: number | undefined = (await jobs.get('1'))?.attempts;
  const error = await db.command(['INCR', 'job:1']).catch((reason: unknown) => reason);
  console.log(attempts, error instanceof ReplyError);
  cluster.close();
}
void main();
`;

const SYSTEMS = [
  { type: 'module', module: 'nodenext', resolution: 'nodenext' },
  { type: 'module', module: 'node16', resolution: 'node16' },
  { type: 'commonjs', module: 'node16', resolution: 'node16' },
  { type: 'commonjs', module: 'commonjs', resolution: 'bundler' },
  { type: 'module', module: 'esnext', resolution: 'bundler' },
] as const;

describe('the packed file, in a project', () => {
  const scratch = mkdtempSync(join(tmpdir(), 'dkvs-modules-'));
  after(() => rmSync(scratch, { recursive: true }));
  const run = (program: string, ...args: readonly string[]) =>
    execFileSync(program, args, { cwd: scratch, encoding: 'utf8', stdio: 'pipe' });
  const npm = (...args: readonly string[]) => run('npm', ...args, '--no-audit', '--no-fund');

  it('works with every module system, and without the types of Node.js', () => {
    npm('pack', ROOT, '--ignore-scripts', '--pack-destination', scratch);
    const packed = readdirSync(scratch).find((file) => file.endsWith('.tgz'))!;
    writeFileSync(join(scratch, 'package.json'), '{ "private": true }');
    npm('install', '--offline', join(scratch, packed));
    writeFileSync(join(scratch, 'main.ts'), PROGRAM);
    for (const { module, resolution, type } of SYSTEMS) {
      writeFileSync(join(scratch, 'package.json'), JSON.stringify({ private: true, type }));
      const options = ['--strict', '--target', 'es2022', '--types', ''];
      const system = ['--module', module, '--moduleResolution', resolution];
      run(process.execPath, COMPILER, ...options, ...system, 'main.ts');
      assert.equal(run(process.execPath, 'main.js'), '2 true\n', `${type} ${module}`);
    }
  });
});
