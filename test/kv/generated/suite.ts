import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before } from 'node:test';
import { countCopies, loadCountingBuild } from './build.ts';
import { Checks } from './checks.ts';
import type { Scenario } from './scenario.ts';

/** Gives the current suite a build with counters. @returns a function that checks a scenario on it */
export function checksForSuite(): (scenario: Scenario) => void {
  const folder = mkdtempSync(join(tmpdir(), 'dkvs-counting-'));
  let counting: Awaited<ReturnType<typeof loadCountingBuild>>;
  let stopCounting = () => {};
  before(async () => {
    counting = await loadCountingBuild(folder);
    stopCounting = countCopies(counting[1]);
  });
  after(() => {
    stopCounting();
    rmSync(folder, { recursive: true });
  });
  return (scenario) => {
    Checks.run(scenario, counting);
    assert.ok(counting[1].rounds > 0, 'the copy counts no loops');
  };
}
