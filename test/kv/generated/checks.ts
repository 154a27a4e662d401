import assert from 'node:assert/strict';
import { ENTRY_HEADER_BYTES, type Entry } from '../../../src/base/entry.ts';
import { FEATURE_LEVEL } from '../../../src/base/feature-level.ts';
import type { Limits } from '../../../src/base/limits.ts';
import type { Reply } from '../../../src/base/reply.ts';
import { type Command, decodeCommand } from '../../../src/kv/commands/command.ts';
import { definitionOf } from '../../../src/kv/commands/definitions.ts';
import { RESP_MEASURE } from '../../../src/kv/commands/reply-size.ts';
import { RereadFindings } from '../../../src/kv/memory/reread.ts';
import type { StateSnapshot } from '../../../src/kv/snapshot/state-snapshot.ts';
import { removalsAfter, StateMachine } from '../../../src/kv/state-machine.ts';
import { RETURNED_BYTES_MAX as SCRIPT_REPLY_BYTES_MAX } from '../../../src/lua/limits.ts';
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
    const hasDueKeys = plain.earliestDeadlineMs <= log.clockMs;
    const before = { revision: plain.revision, hash: plain.hash(), work: plain.work };
    const read = definitionOf(command).needsEntry
      ? null
      : this.busy.read(record, log.clockMs, true);

    const reply = this.apply(log.seal(record), step, runsScript);
    this.checkSize(reply, step, runsScript);
    if (read !== null && !hasDueKeys)
      assertSameReply(read, reply, 'a read without an entry differs');
    if (reply.kind === 'error' && !hasDueKeys) {
      assert.equal(plain.revision, before.revision, 'an error has changed a key');
      // Sessions keep the reply, and EVAL keeps its script.
      if (!step.inSession && !runsScript) {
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
    const removesDueKeys = plain.earliestDeadlineMs <= this.log.clockMs;
    Object.assign(counters, { rounds: 0, elementsMax: 0 });
    const reply = plain.apply(entry);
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
      elementsMax <= OBJECTS_MAX + request.length,
      `a command keeps an object for each element\n${elementsMax} elements`,
    );
    return reply;
  }

  private checkSize(reply: Reply, { request }: Step, runsScript: boolean): void {
    const objects = objectsIn(reply);
    const commands = request[0] === 'TRANSACTION' ? 3 : 1;
    assert.ok(
      objects <= commands * OBJECTS_MAX + request.length,
      `a reply is on the heap\n${objects} objects`,
    );
    const { replyBytesMax, valueBytesMax } = this.limits;
    // Commands that return a value for each argument have a fixed limit, which these values don't reach.
    const own = commands * replyBytesMax + request.length * valueBytesMax;
    const bytes = RESP_MEASURE.reply(reply);
    assert.ok(
      bytes <= (runsScript ? SCRIPT_REPLY_BYTES_MAX : own),
      `a reply is too long\n${bytes} bytes`,
    );
  }

  /** The same command of a session arrives again. */
  private repeat(record: Uint8Array, first: Reply): void {
    const { busy, plain } = this;
    const { revision, earliestDeadlineMs, clockMs } = plain;
    const entry = this.log.seal(record);
    const again = plain.apply(entry);
    assertSameReply(busy.apply(entry), again, 'the machines repeat different replies');
    if (earliestDeadlineMs > clockMs) assert.equal(plain.revision, revision, 'a command ran twice');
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

/** A snapshot that is being written. */
class Snapshot {
  private readonly stream: StateSnapshot;
  private readonly pieces: Uint8Array[] = [];
  private readonly hash: number;
  private readonly lastApplied: StateMachine['lastApplied'];

  constructor(machine: StateMachine) {
    this.hash = machine.hash();
    this.lastApplied = machine.lastApplied;
    this.stream = machine.beginSnapshot();
  }

  advance(): void {
    const piece = this.stream.next(4096);
    if (piece !== null) this.pieces.push(piece.slice());
  }

  /** Writes the rest, and restores it. */
  load(machine = new StateMachine()): void {
    machine.restore(restoreState([...this.pieces, ...takeAll(this.stream)]), this.lastApplied);
    assert.equal(machine.hash(), this.hash, 'a snapshot has another state');
  }
}
