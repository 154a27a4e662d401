import assert from 'node:assert/strict';
import {
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { page } from '../../structure/documents.ts';
import { missingTool } from '../../tools.ts';
import { reservePorts } from '../ports.ts';
import { PATIENT, Program } from '../program.ts';
import { copySources, terminalEnv } from './terminal.ts';

describe('a fresh clone in an interactive zsh', { skip: missingTool('zsh') }, () => {
  const scratch = realpathSync(mkdtempSync(join(tmpdir(), 'dkvs-first-')));
  const clone = join(scratch, 'dkvs');
  const env = { ...terminalEnv(), ...PATIENT, npm_config_prefer_offline: 'true', PS1: '' };
  const [start] = page('README.md').blocks.find(({ language }) => language === 'sh')!.lines;
  before(() => copySources(clone));
  after(() => rmSync(scratch, { recursive: true, force: true, maxRetries: 50 }));

  /** Types a line, whose program takes the place of the shell. */
  function type(line: string, more: NodeJS.ProcessEnv = {}): Program {
    const options = { cwd: clone, env: { ...env, ...more }, detached: true };
    const shell = new Program(['zsh', '-f', '-i', '+o', 'zle', '+o', 'promptsp', '-s'], options);
    shell.process.stdin!.end(`exec ${line}\n`);
    return shell;
  }

  async function run(line: string, more: NodeJS.ProcessEnv = {}): Promise<string> {
    const job = type(line, more);
    await job.closed;
    assert.equal(job.code, 0, job.output);
    return job.stdout;
  }

  it("refuses a bundler whose checksum isn't that of the lockfile", async () => {
    const file = join(clone, 'package-lock.json');
    const text = readFileSync(file, 'utf8');
    const { packages } = JSON.parse(text);
    const { integrity } = packages['node_modules/esbuild'];
    writeFileSync(file, text.replace(integrity, `sha512-${'A'.repeat(86)}==`));
    const job = type(start!);
    await job.closed;
    writeFileSync(file, text);
    assert.match(job.output, /EINTEGRITY.*npm ci failed/s);
    assert.ok(!existsSync(join(clone, 'node_modules')));
  });

  it("serves after the README's first command, which installs only the bundler", async (t) => {
    const ports = await reservePorts();
    const DKVS_PORT = `${ports.first}`;
    const cluster = type(start!, { DKVS_PORT, DKVS_NODES: '1', DKVS_GATEWAY_PORT: 'off' });
    t.after(() => cluster.end('SIGTERM').finally(ports.release));
    await cluster.prints(/Ctrl-C stops/);
    const installed = readdirSync(join(clone, 'node_modules')).filter((name) => name[0] !== '.');
    assert.deepEqual(installed.sort(), ['@esbuild', 'esbuild']);
    const [command] = /npx dkvs set .*/.exec(cluster.stdout)!;
    const connect = { DKVS_CONNECT: `127.0.0.1:${DKVS_PORT}` };
    assert.equal(await run(command, connect), 'OK\n');
    const program = `import { connect } from "dkvs"; const db = connect(); console.log(await db.get("greeting")); db.close()`;
    assert.equal(await run(`node --input-type=module --eval '${program}'`, connect), 'hello\n');
    // npm passes the signal on only to its own child.
    assert.equal(await cluster.end('SIGTERM'), 0);
    assert.match(cluster.stdout, /Stopped/);
  });

  it('installs the other tools when the folder is installed as a package', async () => {
    await run(`npm install --global --prefix '${join(scratch, 'global')}' .`);
    assert.ok(existsSync(join(clone, 'build', 'bundles', 'types', 'api', 'index.d.ts')));
  });
});
