import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { OLDEST_LIVE_LEVEL } from '../../src/base/log/feature-level.ts';
import { sourcesBelow } from './sources.ts';

/** The only code that may know a feature level below OLDEST_LIVE_LEVEL, with the reason. */
const ALLOWED = {
  'src/kv/': 'the state machine',
  'src/lua/': 'the state machine',
  'src/sim/reference/': "the simulator's second state machine",
  'src/base/log/feature-level.ts': 'defines the levels',
  'src/base/log/entry.ts': 'the format of entries',
  'src/storage/log/batch.ts': 'the format of the log',
  'src/backup/restore/changed-state.ts': 'edits the state in an old backup',
  'src/replica/level-steps.ts': 'raises an old log',
  'src/protocol/commands/first-versions.ts': 'tells COMMAND DOCS the version of each command',
};

const NAMED = /\bLEVEL_WITH\b/;
/** A level that is compared with a number or set to one, or a field of a message that depends on one. */
const NUMBERED =
  /(?:level\w* *(?:[<>]=?|[=!]==|[:=])|\.since\() *(\d+)|(\d+) *(?:[<>]=?|[=!]==) *[\w.]*level\b/gi;

/** Zero stands for an unknown level. */
const knowsOldLevel = (code: string): boolean =>
  NAMED.test(code) ||
  [...code.matchAll(NUMBERED)]
    .map(([, after, before]) => Number(after ?? before))
    .some((level) => level > 0 && level < OLDEST_LIVE_LEVEL);

describe('feature levels below the oldest live one', () => {
  const knowing = sourcesBelow('src')
    .filter(({ code }) => knowsOldLevel(code))
    .map(({ path }) => path);

  it('are known only to the state machine and the readers of stored data', () => {
    const places = Object.keys(ALLOWED);
    assert.deepEqual(
      knowing.filter((path) => !places.some((place) => path.startsWith(place))),
      [],
    );
  });

  it('are recognized in each form', () => {
    for (const code of [
      'LEVEL_WITH.users',
      'view.clusterLevel < 9',
      '14 >= level',
      'fields.since(12)',
    ])
      assert.ok(knowsOldLevel(code), code);
    assert.ok(!knowsOldLevel(`fields.since(${OLDEST_LIVE_LEVEL})`));
    assert.ok(knowing.includes('src/replica/level-steps.ts'));
  });
});
