import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytesOf, EMPTY_BYTES } from '../../../src/base/bytes/bytes.ts';
import { defaultLimits } from '../../../src/base/limits.ts';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { RereadFindings } from '../../../src/kv/memory/reread.ts';
import type { StateSnapshot } from '../../../src/kv/snapshot/state-snapshot.ts';
import type { StateMachine } from '../../../src/kv/state-machine.ts';
import { amount, slow } from '../../amount.ts';
import { otherSeeds, seeds } from '../../seeds.ts';
import { contextOf } from '../context-of.ts';
import { limitsAt } from '../earlier/limits.ts';
import { restoreMachine, takeAll } from '../snapshots.ts';
import { loadBuild, THIS_BUILD } from './build.ts';
import { drawEdits, EDITED_KEYS } from './edits.ts';
import { LogWriter } from './log-writer.ts';
import { assertSameReply } from './replies.ts';
import { runSeeds, type Scenario } from './scenario.ts';

const build = await loadBuild(THIS_BUILD);
const SEEDS = seeds(amount(4, 40), 0);
/** At this level, an undo restores copies of whole values, so it shares no code with today's. */
const COPYING_LEVEL = 8;
/** A history that overflows keeps this share of its size. */
const KEPT_SHARE = 7 / 8;

function nodeAt(level: number, { limits: own }: Pick<Scenario, 'limits'>) {
  const limits = limitsAt({ ...defaultLimits, allowFlushall: true, ...own, level }, level);
  const log = new LogWriter(build, limits, level);
  const machine = new build.StateMachine(undefined, limits);
  machine.apply(log.first());
  return { limits, log, machine };
}

const valuesOf = (machine: StateMachine) =>
  EDITED_KEYS.map((key) => {
    const item = contextOf(machine).keyspace.get(bytesOf(key));
    return item && [item.value, item.expiresAtMs, item.modRevision];
  });

const loansOf = (machine: StateMachine) => machine['state'].parts.history.loans.encode();

const feedOf = (machine: StateMachine, from: number = machine.revision) =>
  machine.changesFrom(EMPTY_BYTES, from, 1, 1);

/**
 * Keys that expire together are removed oldest first. A key that one entry deletes and creates again
 * keeps its age only from level 11 on (`stableSerials`). So between levels, they are compared by name.
 */
function feedAcrossLevels(machine: StateMachine, from: number) {
  const feed = feedOf(machine, from);
  if (!('changes' in feed)) return feed;
  const expired = feed.changes
    .filter(({ kind }) => kind === 'expired')
    .sort((a, b) => a.revision - b.revision || a.key.localeCompare(b.key));
  const changes = feed.changes.map((one) => (one.kind === 'expired' ? expired.shift() : one));
  return { ...feed, changes };
}

const seen = { pendingEntries: 0, pendingUndos: 0, pendingSnapshots: 0, oldRevisions: 0 };

/** A revision that a history of copies could hold must read the same from borrowed values. Of a longer
 *  one, a reader gets an error, or changes that include the last one of each key. */
function compareFeeds(own: StateMachine, copying: StateMachine, from: number, bytesMax: number) {
  const [feed, whole] = [feedAcrossLevels(own, from), feedAcrossLevels(copying, from)];
  const changesOf = (one: typeof feed) => ('changes' in one ? one.changes : []);
  const bytes = changesOf(whole).reduce((sum, change) => sum + (change!.value?.length ?? 0), 0);
  const lastsOf = (one: typeof feed) => new Map(changesOf(one).map((last) => [last!.key, last]));
  if (bytes <= bytesMax * KEPT_SHARE) assert.deepEqual(feed, whole, 'the feeds differ');
  else if ('changes' in feed)
    assert.deepEqual(lastsOf(feed), lastsOf(whole), 'last changes differ');
}

/** `lazy` keeps its hashes pending. `eager` hashes after each entry, and often restarts from a snapshot,
 *  which changes its cells. */
function check(scenario: Scenario): void {
  const lazy = nodeAt(FEATURE_LEVEL, scenario);
  const eager = nodeAt(FEATURE_LEVEL, scenario);
  const copying = nodeAt(COPYING_LEVEL, {
    limits: { ...scenario.limits, historyBytesMax: 2 ** 26 },
  });
  const { machine } = lazy;
  let running: { snapshot: StateSnapshot; state: unknown } | null = null;
  const stateOf = (one: StateMachine) => [
    one.hash(),
    valuesOf(one),
    feedOf(one),
    feedOf(one, one.changesBegin),
  ];
  for (const step of scenario.steps) {
    if (step.snapshot === 'begin' && running === null) {
      running = { snapshot: machine.beginSnapshot(), state: stateOf(eager.machine) };
      const chunks = takeAll(eager.machine.beginSnapshot());
      eager.machine = restoreMachine(chunks, machine.lastApplied, eager.limits);
    } else if (step.snapshot === 'continue' && running !== null) {
      if (machine.hasPendingHashes) seen.pendingSnapshots++;
      const restored = restoreMachine(takeAll(running.snapshot));
      assert.deepEqual(stateOf(restored), running.state, 'a snapshot has a later edit');
      running = null;
    }
    const wasPending = machine.hasPendingHashes;
    const [own, twin, earlier] = [lazy, eager, copying].map((node) => {
      const record = node.log.recordOf(step);
      assert.ok(typeof record !== 'string', `${record}`);
      const reply = node.machine.apply(node.log.seal(record));
      return { reply, work: contextOf(node.machine).work.ofEntry };
    });
    eager.machine.hash();
    if (wasPending && machine.hasPendingHashes) seen.pendingEntries++;
    if (wasPending && own!.reply.kind === 'error' && /undo/.test(own!.reply.text))
      seen.pendingUndos++;
    assertSameReply(own!.reply, twin!.reply, 'a reply depends on pending hashes');
    assert.ok(Math.abs(own!.work - twin!.work) < 1e-3, 'work depends on pending hashes');
    assertSameReply(own!.reply, earlier!.reply, 'a reply differs from that with copies');
    assert.deepEqual(valuesOf(machine), valuesOf(copying.machine), 'values differ from copies');
    assert.deepEqual(feedOf(machine), feedOf(eager.machine), 'the feed depends on pending hashes');
    compareFeeds(machine, copying.machine, machine.revision, lazy.limits.historyBytesMax);
    assert.equal(machine.snapshotBytes, eager.machine.snapshotBytes, 'the histories differ');
    assert.equal(machine.dataBytes, copying.machine.dataBytes, 'the sizes differ');
    machine.arrange(1000);
    for (const one of [machine, eager.machine]) {
      const findings = new RereadFindings();
      for (const _ of one.reread(findings));
      assert.equal(findings.count, 0, 'intact memory counts as corrupt');
    }
  }
  for (
    let from: number = machine.changesBegin;
    from < machine.revision;
    from++, seen.oldRevisions++
  )
    for (const one of [machine, eager.machine])
      compareFeeds(one, copying.machine, from, lazy.limits.historyBytesMax);
  assert.deepEqual(loansOf(machine), loansOf(eager.machine), 'the loans depend on restarts');
  assert.equal(machine.hash(), eager.machine.hash(), 'the hash depends on when it is computed');
}

test('edits in place have the results of copies, across entries, undos and snapshots', {
  skip: slow,
}, () => {
  runSeeds(SEEDS, check, drawEdits);
  if (otherSeeds) return;
  for (const [what, count] of Object.entries(seen)) assert.ok(count > 0, `no ${what}`);
});
