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

describe('the saved runs of benchmarks', () => {
  it('are all cited', () => {
    const manual = allPages().reduce((all, { text }) => all + text, '');
    const isCited = (name: string) => manual.includes(`bench/results/${name})`);
    assert.deepEqual(names.filter(isCited), names);
  });

  it('come from one idle machine, which the README names', () => {
    const machines = new Set<string>();
    for (const name of timed) {
      const [, machine, busy] = /^(\d+ cores .*); (\d+) % busy before$/m.exec(savedRun(name)) ?? [];
      assert.ok(Number(busy) <= BUSY_PERCENT_MAX, `${name}: ${busy} % busy`);
      machines.add(machine!);
    }
    assert.equal(machines.size, 1, [...machines].join('\n'));
    const [, maker, model] = /cores \((\w+)(?:\(R\))? (\w+)/.exec([...machines][0]!)!;
    assert.ok(readFileSync(join(ROOT, 'README.md'), 'utf8').includes(`${maker} ${model}`));
  });

  it('have one size of values, unless they are about large ones', () => {
    for (const name of timed.filter((one) => one !== 'memory-large.txt')) {
      for (const [text, bytes] of savedRun(name).matchAll(/(?:values|SETs|reads) of (\d+)/g))
        assert.equal(Number(bytes), VALUE_BYTES, `${name}: ${text}`);
    }
  });

  const tables = savedRun('peers.txt').split('\n\n');
  const rate = (command: string, row: string, clients = '64 clients') => {
    const table = tables.find((one) => one.startsWith(`${command}, ${clients}`))!;
    const [, figure] = new RegExp(`^${row}  +([\\d,]+)`, 'm').exec(table)!;
    return Number(figure!.replace(',', '')).toLocaleString('en-US', {
      maximumSignificantDigits: 2,
    });
  };

  it('have the rates of the recommended setup', () => {
    const page = readFileSync(join(ROOT, 'docs/reference/performance.md'), 'utf8');
    for (const command of ['SET', 'GET']) {
      for (const clients of ['64 clients', '1 client']) {
        const rates = ['DKVS, TLS, gateway', 'etcd \\S+, TLS'].map((row) =>
          rate(command, row, clients),
        );
        const row = `| \`${command}\`, ${clients.replace(/^1/, 'one')} | ${rates.join(' | ')} |`;
        assert.ok(page.includes(row), row);
      }
    }
  });

  it("have the rates of the README's table", () => {
    const systems = ['DKVS', 'DKVS, gateway', 'etcd \\S+', 'Redis \\S+'];
    const rows = [
      systems.map((row) => rate('SET', row)),
      systems.map((row) => rate('GET', row)),
      systems.slice(0, 2).map((row) => rate('GET', `${row}, READS index`)),
    ];
    const readme = readFileSync(join(ROOT, 'README.md'), 'utf8');
    for (const row of rows) assert.ok(readme.includes(`| ${row.join(' | ')} |`), row.join(' | '));
  });
});
