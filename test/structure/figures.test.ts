import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { VALUE_BYTES } from '../../bench/load/load.ts';
import { allPages } from './documents.ts';
import { ROOT } from './sources.ts';

const FOLDER = join(ROOT, 'bench', 'results');
const savedRun = (name: string) => readFileSync(join(FOLDER, name), 'utf8');
const names = readdirSync(FOLDER).filter((name) => name.endsWith('.txt'));
/** Counts of instructions don't depend on the machine's speed. */
const timed = names.filter((name) => name !== 'instructions.txt');
const BUSY_PERCENT_MAX = 10;
const processorOf = (name: string) =>
  /cores \((\w+)(?:\(R\))? (\w+)/.exec(savedRun(name))!.slice(1).join(' ');

describe('the saved runs of benchmarks', () => {
  it('are all cited', () => {
    const manual = allPages().reduce((all, { text }) => all + text, '');
    const isCited = (name: string) => manual.includes(`bench/results/${name})`);
    assert.deepEqual(names.filter(isCited), names);
  });

  it('come from idle machines, which Performance names', () => {
    const page = readFileSync(join(ROOT, 'docs/reference/performance.md'), 'utf8');
    for (const name of timed) {
      const [, busy] = /; (\d+) % busy before$/m.exec(savedRun(name)) ?? [];
      assert.ok(Number(busy) <= BUSY_PERCENT_MAX, `${name}: ${busy} % busy`);
      assert.ok(page.includes(processorOf(name)), name);
    }
  });

  it('come from machines that the README names, where it cites them', () => {
    const readme = readFileSync(join(ROOT, 'README.md'), 'utf8');
    const cited = timed.filter((name) => readme.includes(`bench/results/${name})`));
    assert.ok(cited.length > 0);
    for (const name of cited) assert.ok(readme.includes(processorOf(name)), name);
  });

  it('come from the Node.js that Performance names', () => {
    const page = readFileSync(join(ROOT, 'docs/reference/performance.md'), 'utf8');
    const [, node] = /with Node\.js (\d+\.\d+)/.exec(page)!;
    for (const name of timed) assert.ok(savedRun(name).includes(`, Node ${node}.`), name);
  });

  it('have one size of values, unless they are about large ones', () => {
    for (const name of timed.filter((one) => one !== 'memory-large.txt')) {
      for (const [text, bytes] of savedRun(name).matchAll(/(?:values|SETs|reads) of (\d+)/g))
        assert.equal(Number(bytes), VALUE_BYTES, `${name}: ${text}`);
    }
  });

  const tables = savedRun('peers.txt').split('\n\n');
  const rate = (command: string, row: string, clients: string) => {
    const table = tables.find((one) => one.startsWith(`${command}, ${clients}`))!;
    const [, figure] = new RegExp(`^${row}  +([\\d,]+)`, 'm').exec(table)!;
    return Number(figure!.replace(',', '')).toLocaleString('en-US', {
      maximumSignificantDigits: 2,
    });
  };
  const SYSTEMS = ['DKVS, TLS, gateway', 'etcd \\S+, TLS', 'DKVS', 'etcd \\S+', 'Redis \\S+'];

  for (const [path, clients] of [
    ['README.md', '64 clients'],
    ['docs/reference/performance.md', '1 client'],
  ] as const) {
    it(`have the rates of ${clients} in ${path}`, () => {
      const [table] = /^\| per second \|.*?\n\n/ms.exec(readFileSync(join(ROOT, path), 'utf8'))!;
      const rows = table.trim().split('\n').slice(2);
      assert.deepEqual(
        rows.map((row) => row.match(/(?<=\| )[\d,]+(?= \|)/g)),
        SYSTEMS.map((system) => [
          rate('SET', system, clients),
          rate('GET', system, clients),
          ...(system.startsWith('DKVS') ? [rate('GET', `${system}, READS index`, clients)] : []),
        ]),
      );
    });
  }
});
