import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { pointOf } from '../../../src/cli/sources/point-options.ts';
import { Settings } from '../../../src/nodejs/settings/settings.ts';
import { FakeIo } from '../../cli/fake-io.ts';

/** What the command says about this value of `--until`. */
function read(text: string): string {
  const io = new FakeIo();
  pointOf(new Settings(new Map([['until', { text, source: '--until' }]])), 'until', io);
  return io.stderr.text;
}

describe('a point in time', () => {
  const { TZ } = process.env;
  before(() => Object.assign(process.env, { TZ: 'Europe/Berlin' }));
  after(() =>
    TZ === undefined
      ? Reflect.deleteProperty(process.env, 'TZ')
      : Object.assign(process.env, { TZ }),
  );

  it('is read as people type it', (t) => {
    t.mock.method(Date, 'now', () => Date.parse('2026-12-27T23:30:00Z'));
    for (const [text, said] of [
      [
        '2026-12-27 10:15',
        "2026-12-27T09:15:00.000Z, read in this machine's time zone (Europe/Berlin)",
      ],
      ['2026-07-01 9:15:07,5', '2026-07-01T07:15:07.500Z'],
      ['2026-10-25 03:00', '2026-10-25T02:00:00.000Z'],
      ['2026-12-27T10:15:00.123456Z', '2026-12-27T10:15:00.123Z\n'],
      ['2026-12-27 10:15 UTC', '2026-12-27T10:15'],
      ['2026-12-27 10:15 +0530', '2026-12-27T04:45'],
      ['2026-12-27 10:15-08', '2026-12-27T18:15'],
      ['2026-12-27 10:15 GMT+2', '2026-12-27T08:15'],
      ['0:15', '2026-12-27T23:15'],
      ['0:15Z', '2026-12-27T00:15'],
      ['yesterday 23:50', '2026-12-27T22:50'],
      ['yesterday 7:15 PM', '2026-12-27T18:15'],
      ['2026-12-27 12:05:09am UTC', '2026-12-27T00:05:09'],
      ['10m', "2026-12-27T23:20:00.000Z, by this machine's clock"],
      ['1h30m', '2026-12-27T22:00'],
      ['2 days ago', '2026-12-25T23:30'],
    ] as const) {
      assert.ok(read(text).startsWith(`--until "${text}" is ${said}`), read(text));
    }
  });

  it('is never guessed', () => {
    for (const text of [
      '',
      '0',
      '-5',
      '1M',
      '1h30',
      '2026-12-27',
      '2026-02-30 10:15',
      '24:00',
      '10:15 CST',
      '13:10:15 pm',
      '1/2/2026 10:15',
    ]) {
      assert.throws(() => read(text), /neither a log index/, text);
    }
    assert.throws(() => read('2026-10-25 02:30'), /occurs twice/);
    assert.throws(() => read('2026-03-29 02:30'), /doesn't exist/);
  });
});
