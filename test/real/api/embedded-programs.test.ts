import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it } from 'node:test';
import { build, stop } from 'esbuild';
import { freePorts } from '../../cli/ports.ts';
import { ROOT } from '../../structure/sources.ts';
import { missingTool } from '../../tools.ts';
import { until } from '../../until.ts';
import { Program } from '../program.ts';

const cwd = mkdtempSync(join(tmpdir(), 'dkvs-programs-'));
after(() => rmSync(cwd, { recursive: true }));
after(stop);
mkdirSync(join(cwd, 'node_modules'));
symlinkSync(ROOT, join(cwd, 'node_modules', 'dkvs'));

/** A program that starts a node, and then does something with it. */
async function programWith(data: string, then: string): Promise<string> {
  const options = { data, cluster: { n1: `127.0.0.1:${await freePorts(1)}` } };
  return `import { startNode } from 'dkvs/server';
    startNode(${JSON.stringify(options)}).then((node) => ${then});`;
}

const node = (args: readonly string[], env = {}) =>
  new Program([process.execPath, ...args], { cwd, env: { ...process.env, ...env } });

describe('a program with a node', () => {
  it('keeps its own flags for Node.js to itself', async () => {
    const preload = "import('node:fs').then((fs) => fs.appendFileSync('preloads', 'x'));";
    for (const file of ['a.mjs', 'b.mjs']) writeFileSync(join(cwd, file), preload);
    const text = await programWith('flags', 'node.stop()');
    const program = node(['--import=./a.mjs', '--input-type=module', '-e', text], {
      NODE_OPTIONS: '--import ./b.mjs',
    });
    assert.equal(await program.ended(), 0);
    assert.equal(readFileSync(join(cwd, 'preloads'), 'utf8'), 'xx');
  });

  it('may have quotes in NODE_OPTIONS', async () => {
    const text = await programWith('quotes', 'node.stop()');
    const NODE_OPTIONS = '--max-old-space-size="512" --title="a \\" --dns-result-order=b"';
    const program = node(['--input-type=module', '-e', text], { NODE_OPTIONS });
    assert.deepEqual([await program.ended(), program.output], [0, '']);
  });

  for (const [name, runtime] of [
    ['Node.js', process.execPath],
    ['Bun', 'bun'],
  ] as const)
    it(`takes the node with it when it is killed, under ${name}`, {
      skip: name === 'Bun' && missingTool('bun'),
    }, async () => {
      writeFileSync(join(cwd, 'killed.mjs'), await programWith(name, "console.log('ready')"));
      for (let start = 0; start < 2; start++) {
        const program = new Program([runtime, 'killed.mjs'], { cwd });
        await until(
          () => program.stdout !== '' || program.code !== null,
          () => 'the node',
        );
        await program.end('SIGKILL');
        assert.equal(program.output, 'ready\n');
      }
    });

  it('learns what to keep out of its bundle', async () => {
    const stdin = { contents: await programWith('bundled', 'node.stop()'), resolveDir: cwd };
    const run = async (format: 'cjs' | 'esm', external: string[]) => {
      const outfile = join(cwd, format === 'cjs' ? 'bundle.cjs' : 'bundle.mjs');
      const options = { bundle: true, platform: 'node', logLevel: 'error' } as const;
      await build({ ...options, stdin, format, external, outfile });
      const program = node([outfile]);
      await program.ended();
      return program;
    };
    for (const format of ['cjs', 'esm'] as const) {
      assert.match((await run(format, [])).stderr, /NodeError: .*Keep the package "dkvs" external/);
      assert.equal((await run(format, ['dkvs'])).code, 0);
    }
  });
});
