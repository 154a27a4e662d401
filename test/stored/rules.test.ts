import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it } from 'node:test';
import { FEATURE_LEVEL } from '../../src/base/log/feature-level.ts';
import { rulesAt } from '../../src/kv/earlier/levels.ts';
import type { Rules } from '../../src/kv/rules.ts';
import { slow } from '../amount.ts';
import { RELEASE_TABLE } from '../releases.ts';
import { unpack } from './fixture.ts';
import { rulesBetween } from './making/witnesses.ts';
import { digestOf, stateIn } from './stored-state.ts';

/** The changes of rules that no stored data shows, each with the reason. */
const WITHOUT_WITNESS: Readonly<Record<string, string>> = {
  'changeFeed of 0.1': 'the feed begins only with a rise of the feature level',
  'completeAclCategories of 0.6': 'it concerns only commands that a node answers without the log',
  'completeKeyEvents of 0.7': 'events are published, and never stored',
  'elementsAdvice of 0.7': 'a node refuses the command, and a script has too few arguments',
  'guardsMax of 0.7': 'the limit on keys is as low',
  'databaseRules of 0.9': 'a node refuses such a rule, and a script may not send it',
  'commandsMax of 0.11': 'the limit from guardsMax and commandsPerGuard is lower',
};

const folder = mkdtempSync(join(tmpdir(), 'dkvs-rules-'));
after(() => rmSync(folder, { recursive: true }));

/** What the log of a release leads to. */
async function replayed(version: string) {
  const directory = join(folder, version);
  if (!existsSync(directory)) unpack(version, directory);
  return digestOf(await stateIn(join(directory, 'n1')));
}

/** Gives a rule its later value at a feature level while `act` runs. */
async function without<T>(rule: keyof Rules, level: number, later: number, act: () => Promise<T>) {
  const rules = rulesAt(level);
  const former = rules[rule];
  Object.assign(rules, { [rule]: rulesAt(later)[rule] });
  return await act().finally(() => Object.assign(rules, { [rule]: former }));
}

describe('the stored data shows if a release loses its rule', { skip: slow }, () => {
  for (const [at, { version, level }] of RELEASE_TABLE.entries()) {
    const later = RELEASE_TABLE[at + 1]?.level ?? FEATURE_LEVEL;
    /** releases.test.ts compares this with the release's own state. */
    let usual: unknown;
    for (const rule of rulesBetween(level, later)) {
      const name = `${rule} of ${version}`;
      if (name in WITHOUT_WITNESS) continue;
      it(name, async () => {
        const advice = `add a witness to making/witnesses.ts, and run: npm run fixtures -- ${version}`;
        usual ??= await replayed(version);
        assert.notDeepEqual(
          await without(rule, level, later, () => replayed(version)),
          usual,
          advice,
        );
      });
    }
  }
});
