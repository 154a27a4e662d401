import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { slow } from '../amount.ts';
import type { Probe } from './memory-probe.ts';
import { evaluate, replyText } from './scripts.ts';

const MIB = 2 ** 20;
const run = (source: string, memoryBytesMax = 24 * MIB): string =>
  replyText(evaluate(source, { limits: { memoryBytesMax } }));

/** What V8 adds to its heap meanwhile: code, caches, and pieces of large strings. */
const NOISE_BYTES = 400_000;

describe('the memory of a script', () => {
  it('is counted as at least five sixths of what it takes of the real heap', {
    skip: slow,
  }, async () => {
    const program = fileURLToPath(new URL('./memory-probe.js', import.meta.url));
    const flags = ['--expose-gc', '--single-threaded'];
    const { stdout } = await promisify(execFile)(process.execPath, [...flags, program]);
    const probes: Probe[] = JSON.parse(stdout);
    assert.ok(probes.length > 60);
    assert.deepEqual(
      probes.filter(({ counted, real }) => real > 1.2 * counted + NOISE_BYTES),
      [],
    );
  });

  it('has no garbage in it', { skip: slow }, () => {
    for (const body of [
      'local t = {id = i, {}}',
      'local f = function() return i end',
      's = (s .. i):sub(-1000)',
      'local t = {} t.self = t',
      "pcall(function() error(('x'):rep(500)) end)",
    ]) {
      const rounds = body.startsWith('local') ? 120_000 : 30_000;
      assert.equal(run(`local s = '' for i = 1, ${rounds} do ${body} end return 1`), '1', body);
    }
    assert.equal(run("local n = 0 while #{('x'):rep(1e5)} + n < 500 do n = n + 1 end"), 'nil');
  });

  it('has a string once, however many places have it', () => {
    const source = `
      local s, t = ('x'):rep(1e6), {}
      for i = 1, 100000 do t[i] = s local garbage = {{}} end
      return #t`;
    assert.equal(run(source), '100000');
  });

  it('has a limit that no pcall catches', () => {
    const source = 'pcall(function() local t = {} while true do t[#t + 1] = {} end end) return 1';
    assert.match(run(source, MIB), /^-ERR the script uses more than 1048576 bytes of memory/);
  });

  it('has no limit in older editions', () => {
    const source = "local s = ('x'):rep(2e8) return #s";
    assert.equal(replyText(evaluate(source, { edition: 2 })), '200000000');
    assert.match(replyText(evaluate(source)), /more than 134217728 bytes of memory/);
  });

  it('stops a script that is at the limit of allocations when its error gets a text', () => {
    const source = "local s = ('x'):rep(900) error(type)";
    const reply = evaluate(source, { edition: 2, limits: { allocatedBytesMax: 1000 } });
    assert.match(replyText(reply), /allocates more than 1000 bytes/);
  });
});
