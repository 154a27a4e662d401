import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { byteString } from '../../../src/base/bytes/bytes.ts';
import { type ClusterLoad, loadOf as loadOfAnswers } from '../../../src/cli/top/cluster-load.ts';
import { rowsThatFit, short, topJson, topLines } from '../../../src/cli/top/render.ts';
import type { Load, TopReport } from '../../../src/protocol/top.ts';
import { FakeIo } from '../fake-io.ts';

const LOAD: Load = { connections: 0, commands: 100, ms: 10, inBytes: 5000, outBytes: 2e6 };
const PROGRAM = {
  ...LOAD,
  connections: 2,
  user: 'app',
  name: 'shop',
  host: '10.0.0.7',
  port: 4711,
  gateway: 'app1:6379',
};
const REPORT: TopReport = {
  isLeader: true,
  durationMs: 2000,
  total: { ...LOAD, connections: 2 },
  programs: [PROGRAM],
  commands: [{ ...LOAD, name: 'client|list' }],
  keys: [{ ...LOAD, database: 3, key: 'cart:7' }],
};
const NODES = [
  { name: 'n1', isLeader: true, error: null },
  { name: 'n2', isLeader: false, error: null },
  { name: 'n3', isLeader: false, error: 'no answer' },
];
const loadOf = (...reports: readonly TopReport[]): ClusterLoad => ({
  ...loadOfAnswers(reports.map((answer, at) => ({ name: `n${at + 1}`, answer }))),
  nodes: NODES,
});
const utf8 = (text: string) => byteString(new Uint8Array(Buffer.from(text)));

function terminal(): FakeIo {
  const io = new FakeIo().terminal();
  io.env['NO_COLOR'] = '1';
  return io;
}

describe('dkvs top', () => {
  it('has the singular for one command or error per second', () => {
    const report = { ...REPORT, total: { ...REPORT.total, commands: 2 }, errorCount: 2 };
    assert.match(
      topLines(terminal(), loadOf(report), 5)[0]!,
      / 1 command\/s takes 5 ms\/s, 1 error\/s, /,
    );
  });

  it('adds up the rates of the members, each by its own duration', () => {
    const follower = {
      ...REPORT,
      durationMs: 1000,
      programs: [{ ...PROGRAM, port: 4712 }],
      keys: [],
    };
    assert.deepEqual(topLines(terminal(), loadOf(REPORT, follower), 5), [
      'n1 (leader) and n2: 150 commands/s take 15 ms/s, 4 connections',
      'n3 is not included: no answer',
      '',
      'CMD/S  TIME  IN/S OUT/S CONNS  USER NAME ADDRESS       GATEWAY',
      '  150  100%  7.5k  3.0M     4  app  shop 10.0.0.7:4712 app1:6379',
      '',
      'CMD/S  TIME  IN/S OUT/S  COMMAND',
      '  150  100%  7.5k  3.0M  CLIENT LIST',
      '',
      'CMD/S  TIME  IN/S OUT/S    DB  KEY',
      '   50   33%  2.5k  1.0M     3  cart:7',
    ]);
  });

  it('has stable fields in JSON', () => {
    const rates = {
      count: 100,
      commandsPerSecond: 50,
      msPerSecond: 5,
      timeShare: 1,
      inBytesPerSecond: 2500,
      outBytesPerSecond: 1e6,
    };
    assert.deepEqual(JSON.parse(topJson(loadOf(REPORT), 5)), {
      nodes: NODES,
      total: { connections: 2, ...rates, errors: 0, errorsPerSecond: 0 },
      programs: [
        {
          user: 'app',
          name: 'shop',
          address: '10.0.0.7:4711',
          gateway: 'app1:6379',
          connections: 2,
          ...rates,
        },
      ],
      commands: [{ name: 'CLIENT LIST', ...rates }],
      keys: [{ database: 3, key: 'cart:7', ...rates }],
      errors: [],
      slowCommands: [],
    });
  });

  it('shows the errors of all members, and a slow script only with its program', () => {
    const { gateway, host, name, port, user } = PROGRAM;
    const who = { gateway, host, name, port, user };
    const errors = [
      { ...who, command: 'get', code: 'WRONGTYPE', reason: '', count: 2 },
      { ...who, command: 'json.get', code: 'ERR', reason: 'unknown command', count: 300 },
    ];
    const slow = { script: 'a'.repeat(40), ms: 9800, agoMs: 2000, user };
    const known = { ...slow, command: 'EVALSHA', client: name, address: '10.0.0.7:4711' };
    const applied = { ...slow, command: null, client: null, address: null };
    const report = { ...REPORT, errors, errorCount: 302 };
    const load = loadOf(
      { ...report, slowCommands: [known] },
      { ...report, slowCommands: [applied] },
    );
    const lines = topLines(terminal(), load, rowsThatFit(load, 24));
    assert.match(lines[0]!, /, 302 errors\/s, /);
    assert.deepEqual(lines.slice(-7), [
      '',
      'ERR/S  ERROR               COMMAND  USER NAME ADDRESS       GATEWAY',
      '  300  ERR unknown command JSON.GET app  shop 10.0.0.7:4711 app1:6379',
      '    2  WRONGTYPE           GET      app  shop 10.0.0.7:4711 app1:6379',
      '',
      `EVALSHA with the script ${slow.script} blocked n1 for`,
      '9800 ms (user app, client shop, at 10.0.0.7:4711), 2 s ago.',
    ]);
    assert.equal(JSON.parse(topJson(load, 5)).errors[0].count, 600);
  });

  it('fits 80 columns and 24 lines, and keeps the address and both ends of a key', () => {
    const long = (i: number) => `start${'x'.repeat(300)}end${i}`;
    const many = Array.from({ length: 50 }, (_, i) => i);
    const load = loadOf({
      ...REPORT,
      programs: many.map((i) => ({
        ...PROGRAM,
        connections: 20_000,
        user: long(i),
        name: long(i),
        gateway: long(i),
        host: '192.168.100.200',
        port: 54_321,
      })),
      commands: many.map((i) => ({ ...LOAD, name: `c${i}` })),
      keys: many.map((i) => ({
        ...LOAD,
        database: 0,
        key: i === 1 ? utf8('鍵'.repeat(99)) : long(i),
      })),
    });
    const lines = topLines(terminal(), load, rowsThatFit(load, 24));
    assert.equal(lines.length, 23);
    for (const line of lines) assert.ok(line.replaceAll('鍵', '..').length < 80, line);
    assert.match(lines[4]!, / 192\.168\.100\.200:54321 /);
    assert.match(lines.join('\n'), /startx+…x+end0$/m);
    assert.ok(topLines(new FakeIo(), load, 5).join().includes(long(0)), 'a pipe gets whole names');
  });

  it('lets no control character reach the terminal', () => {
    const names = ['\x1b[2J\r\n\x07\x7f', utf8('\u009b2J\u202e'), '\x9b2J\xff'];
    const load = loadOf({
      ...REPORT,
      programs: names.map((user) => ({ ...PROGRAM, user })),
      keys: names.map((key) => ({ ...LOAD, database: 0, key })),
    });
    for (const line of [...topLines(new FakeIo(), load, 5), topJson(load, 5)])
      assert.match(line, /^[ -~]*$/);
    assert.deepEqual(
      JSON.parse(topJson(load, 5)).keys.map(({ key }: { key: unknown }) => key),
      [names[0], '\u009b2J\u202e', { base64: 'mzJK/w==' }],
    );
  });

  it('writes each rate in at most five characters', () => {
    const rates = [0, 0.54, 9.96, 999.4, 999.6, 12_345, 99_960, 999_600, 2.5e9];
    assert.equal(rates.map(short).join(' '), '0 0.5 10 999 1.0k 12.3k 100k 1.0M 2.5G');
  });
});
