import assert from 'node:assert/strict';
import type { Limits } from '../../../src/base/limits.ts';
import { ENTRY_HEADER_BYTES, type Entry } from '../../../src/base/log/entry.ts';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import type { Reply } from '../../../src/base/replies/reply.ts';
import { type Command, decodeCommand } from '../../../src/kv/commands/command.ts';
import { definitionOf } from '../../../src/kv/commands/definitions.ts';
import { RESP_MEASURE } from '../../../src/kv/commands/reply-size.ts';
import { RereadFindings } from '../../../src/kv/memory/reread.ts';
import { removalsAfter } from '../../../src/kv/remove-due.ts';
import type { StateSnapshot } from '../../../src/kv/snapshot/state-snapshot.ts';
import { StateMachine } from '../../../src/kv/state-machine.ts';
import { OTHER_HASH_KEY, restoreState, takeAll } from '../snapshots.ts';
import type { Build, Counters } from './build.ts';
import { LogWriter } from './log-writer.ts';
import { assertSameReply, objectsIn } from './replies.ts';
import { type Scenario, SMALL_LIMITS, type Step } from './scenario.ts';

/** A unit of counted work stands for this many rounds of loops at most, which take a few microseconds. */
const ROUNDS_PER_UNIT = 1000;
/** Any command may search a few blocks, and read its own record. Its entry may also remove a limited
 *  number of expired keys and fields. */
const FREE_ROUNDS = 8000;
const ROUNDS_PER_RECORD_BYTE = 4;
/** A node may be silent for this many rounds, besides a few passes over its record and over one value. */
const SILENT_ROUNDS = 600_000;
const SILENT_ROUNDS_PER_VALUE_BYTE = 2;
/** Far more than the limits allow between two resets of the counters. */
const roundsMaxOf = ({ valueBytesMax }: Limits): number => 30_000_000 + 100 * valueBytesMax;
/** The errors of limits that Redis doesn't have. They are recognized by their texts, because the mark
 *  that undoes a transaction may be missing. */
const OF_A_LIMIT = /not run|too long|longer than|more than \d|the limit is|exceeds maximum/;
/** A command may keep this many objects, besides one for each argument. */
const OBJECTS_MAX = 4200;

/**
 * Applies a scenario to two machines, and checks the rules that hold for every command. The `plain` one
 * takes no snapshots, so it changes its blocks in place; it counts what it really does. The `busy` one
 * takes snapshots, restarts from them, and has subscribers.
 */
export class Checks {
  private readonly limits: Limits;
  private readonly log: LogWriter;
  private readonly counters: Counters;
  private readonly plain: StateMachine;
  private busy: StateMachine;
  private snapshot: Snapshot | null = null;

  static run(scenario: Scenario, counting: [Build, Counters]): void {
    const checks = new Checks({ ...SMALL_LIMITS, ...scenario.limits }, ...counting);
    for (const step of scenario.steps) checks.step(step);
    checks.finish();
  }

  private constructor(limits: Limits, build: Build, counters: Counters) {
    this.limits = limits;
    this.counters = counters;
    Object.assign(counters, { rounds: 0, roundsMax: roundsMaxOf(limits) });
    this.log = new LogWriter(build, limits, FEATURE_LEVEL);
    this.plain = new build.StateMachine({ low: 1, high: 2 }, limits);
    this.busy = this.newMachine();
    const first = this.log.first();
    for (const machine of [this.plain, this.busy]) machine.apply(first);
  }

  private newMachine(): StateMachine {
    const machine = new StateMachine(OTHER_HASH_KEY, this.limits);
    machine.publications.isHeard = true;
    return machine;
  }

  private step(step: Step): void {
    const { plain, log } = this;
    if (step.snapshot !== undefined) this.takeSnapshot(step.snapshot);
    const record = log.recordOf(step);
    // entry-size.test.ts sends the longer ones to a node.
    if (typeof record === 'string' || record.length > this.limits.entryBytesMax) return;
    const command = decodeCommand(record, ENTRY_HEADER_BYTES) as Command;
    assert.ok(typeof command !== 'string', 'a record is malformed');
    const runsScript = step.request.some((word) => /^(EVAL|SCRIPT$)/.test(word));
    const hasDueKeys = plain.earliestExpiryMs <= log.clockMs;
    const before = { revision: plain.revision, hash: plain.hash(), work: plain.work };
    const read = definitionOf(command).needsEntry
      ? null
      : this.busy.read(record, log.clockMs, true);

    const reply = this.apply(log.seal(record), step, runsScript);
    this.checkSize(reply, step);
    if (command.kind === 'transaction') checkWhole(reply, step);
    if (read !== null && !hasDueKeys)
      assertSameReply(read, reply, 'a read without an entry differs');
    if (reply.kind === 'error' && !hasDueKeys) {
      assert.equal(plain.revision, before.revision, 'an error has changed a key');
      // Sessions keep the reply, and EVAL keeps its script.
      if (!step.inSession && (!runsScript || command.kind === 'transaction')) {
        assert.equal(plain.hash(), before.hash, 'an error has changed the state');
      }
    }
    // This takes long, so only errors after some work get it. The others are found at the end.
    if (reply.kind === 'error' && plain.work - before.work > 2) this.reread(plain);
    if (step.inSession) this.repeat(record, reply);
  }

  /** Applies an entry to both machines. */
  private apply(entry: Entry, { request }: Step, runsScript: boolean): Reply {
    const { busy, counters, plain } = this;
    const workBefore = [plain.work, busy.work] as const;
    const { size } = plain;
    const removesDueKeys = plain.earliestExpiryMs <= this.log.clockMs;
    Object.assign(counters, { rounds: 0, longestCopy: 0, elementsMax: 0 });
    let [silentRounds, heartbeatAt] = [0, 0];
    const heartbeat = () => {
      silentRounds = Math.max(silentRounds, counters.rounds - heartbeatAt - counters.longestCopy);
      counters.longestCopy = 0;
      heartbeatAt = counters.rounds;
    };
    plain.whileBusy = heartbeat;
    const reply = plain.apply(entry);
    heartbeat();
    const { rounds, elementsMax } = counters;
    const work = plain.work - workBefore[0];

    assertSameReply(busy.apply(entry), reply, 'the machines reply differently');
    busy.publications.take();
    assert.equal(busy.hash(), plain.hash(), 'the machines have different states');
    // Compiling costs only a machine that hasn't seen the script.
    const difference = runsScript ? 0 : Math.abs(busy.work - workBefore[1] - work);
    assert.ok(difference < 1e-3, `the machines count different work\n${difference} units`);

    const removals = removesDueKeys ? removalsAfter(Number.POSITIVE_INFINITY) : 0;
    const free =
      FREE_ROUNDS + ROUNDS_PER_RECORD_BYTE * entry.record.length + ROUNDS_PER_UNIT * removals;
    assert.ok(
      rounds <= free + ROUNDS_PER_UNIT * work,
      `work isn't counted\n${rounds} rounds of loops for ${work} units`,
    );
    assert.ok(
      silentRounds <=
        free + SILENT_ROUNDS + SILENT_ROUNDS_PER_VALUE_BYTE * this.limits.valueBytesMax,
      `no heartbeat is sent\n${silentRounds} rounds of loops`,
    );
    // An undo needs an address for each key that a script changes.
    assert.ok(
      elementsMax <= OBJECTS_MAX + request.length + (runsScript ? size : 0),
      `a command keeps an object for each element\n${elementsMax} elements`,
    );
    return reply;
  }

  private checkSize(reply: Reply, { request }: Step): void {
    const objects = objectsIn(reply);
    const commands = request[0] === 'TRANSACTION' ? 3 : 1;
    assert.ok(
      objects <= commands * OBJECTS_MAX + request.length,
      `a reply is on the heap\n${objects} objects`,
    );
    const bytes = RESP_MEASURE.reply(reply);
    assert.ok(bytes <= this.limits.replyBytesMax, `a reply is too long\n${bytes} bytes`);
  }

  /** The same command of a session arrives again. */
  private repeat(record: Uint8Array, first: Reply): void {
    const { busy, plain } = this;
    const { revision, earliestExpiryMs, clockMs } = plain;
    const entry = this.log.seal(record);
    const again = plain.apply(entry);
    assertSameReply(busy.apply(entry), again, 'the machines repeat different replies');
    if (earliestExpiryMs > clockMs) assert.equal(plain.revision, revision, 'a command ran twice');
    if (again.kind === 'error' && again.text.startsWith('REPLYTOOLONG')) return;
    assertSameReply(again, first, 'a session has kept another reply');
  }

  private takeSnapshot(action: NonNullable<Step['snapshot']>): void {
    if (action === 'continue') {
      this.snapshot?.advance();
      return;
    }
    this.snapshot?.load();
    this.snapshot = new Snapshot(this.busy);
    if (action === 'begin') return;
    const restarted = this.newMachine();
    this.snapshot.load(restarted);
    this.busy = restarted;
    this.snapshot = null;
  }

  /** Finds changes of blocks that the hash of the state doesn't cover. */
  private reread(machine: StateMachine): void {
    this.counters.rounds = 0;
    const findings = new RereadFindings();
    for (const _ of machine.reread(findings));
    assert.equal(findings.count, 0, 'values have changed without their hashes');
  }

  private finish(): void {
    for (const machine of [this.plain, this.busy]) this.reread(machine);
    this.snapshot?.load();
    new Snapshot(this.plain).load();
  }
}

function checkWhole(reply: Reply, { request }: Step): void {
  if (reply.kind !== 'array') return;
  // Redis has a limit on strings too.
  if (request.includes('SETRANGE') && request.some((word) => Number(word) >= 2 ** 29)) return;
  for (const item of reply.items) {
    if (item.kind === 'error' && OF_A_LIMIT.test(item.text))
      assert.fail(`a limit has split a transaction\n${item.text}`);
  }
}

/** A snapshot that is being written. */
class Snapshot {
  private readonly stream: StateSnapshot;
  private readonly chunks: Uint8Array[] = [];
  private readonly hash: number;
  private readonly lastApplied: StateMachine['lastApplied'];

  constructor(machine: StateMachine) {
    this.hash = machine.hash();
    this.lastApplied = machine.lastApplied;
    this.stream = machine.beginSnapshot();
  }

  advance(): void {
    const chunk = this.stream.next(4096);
    if (chunk !== null) this.chunks.push(chunk.slice());
  }

  /** Writes the rest, and restores it. */
  load(machine = new StateMachine()): void {
    machine.restore(restoreState([...this.chunks, ...takeAll(this.stream)]), this.lastApplied);
    assert.equal(machine.hash(), this.hash, 'a snapshot has another state');
  }
}
