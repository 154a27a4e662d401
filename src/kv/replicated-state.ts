import { assert } from '../base/assert.ts';
import type { StateLimits } from '../base/limits.ts';
import { type FeatureLevel, FIRST_FEATURE_LEVEL } from '../base/log/feature-level.ts';
import { INDEX_ZERO, type Index, type Revision, revision } from '../base/log/ids.ts';
import type { ErrorReply } from '../base/replies/reply.ts';
import { memoryFull, outOfMemory } from './commands/errors.ts';
import { databaseCountOf } from './database-count.ts';
import { rulesAt } from './earlier/levels.ts';
import { Databases } from './memory/databases.ts';
import type { HashKey } from './memory/half-sip-hash.ts';
import type { Keyspace } from './memory/keyspace.ts';
import type { Rules } from './rules.ts';
import type { Savepoint } from './savepoint.ts';
import { entryWorkFor, scriptStepsOf } from './script-steps.ts';
import { encodeParts, noParts, type StateParts, savepointOf } from './snapshot/state-parts.ts';
import type { RestoredState } from './snapshot/state-restorer.ts';
import { StateSnapshot } from './snapshot/state-snapshot.ts';
import type { Work } from './work.ts';

/** The parts that commands replace as a whole. */
type Setting = 'dataBytesMax' | 'keyEvents' | 'settings' | 'unsettledSince';

/** What commands may see and change of the replicated state, besides keys. */
export interface ClusterState
  extends Pick<
    ReplicatedState,
    | 'revision'
    | 'lastApplied'
    | 'featureLevel'
    | 'databaseCount'
    | 'scriptStepsMax'
    | 'dataBytes'
    | 'memoryLimitBytes'
    | 'isOutOfMemory'
    | 'outOfMemory'
  > {
  readonly databases: { readonly all: readonly Pick<Keyspace, 'database'>[] };
  readonly parts: Readonly<Pick<StateParts, 'users' | 'scripts' | 'subscribers' | Setting>>;
  update(values: Partial<Pick<StateParts, Setting>>): void;
}

/**
 * What a snapshot holds, and the rules and limits that follow from it. After the same entries it is the
 * same on every node. Keys change only through `KeyWriter`.
 */
export class ReplicatedState {
  readonly limits: StateLimits;
  /** Counts the work of the keyspaces. The state decides its prices and its limit. */
  readonly work: Work;
  /** The memory limit in the entry that is being applied; Infinity between entries. */
  private entryLimitBytes = Number.POSITIVE_INFINITY;
  private currentDatabases: Databases;
  private currentParts: StateParts = noParts();
  private currentRevision: Revision = revision(0);
  private appliedIndex: Index = INDEX_ZERO;
  private level: FeatureLevel = FIRST_FEATURE_LEVEL;
  // These follow from the feature level and the settings.
  private currentRules: Rules = rulesAt(FIRST_FEATURE_LEVEL);
  private stepsMax = scriptStepsOf(this.parts.settings, this.rules);
  private usableDatabases = 1;

  constructor(hashKey: HashKey, limits: StateLimits) {
    this.limits = limits;
    this.currentDatabases = new Databases(hashKey);
    this.work = this.databases.open(0).treeContext.work;
    this.work.costs = this.rules.costs;
    this.parts.history.bytesMax = limits.historyBytesMax;
    this.parts.sessions.limits = limits.sessions;
  }

  get databases(): Databases {
    return this.currentDatabases;
  }

  /** Everything besides keys: users, scripts, sessions and so on. */
  get parts(): Readonly<StateParts> {
    return this.currentParts;
  }

  /** The store's revision. It grows by one with every entry that changes a key, or the keys that a
   *  user may read. */
  get revision(): Revision {
    return this.currentRevision;
  }

  /** The index of the last entry applied, or of the one being applied. */
  get lastApplied(): Index {
    return this.appliedIndex;
  }

  /** The cluster's feature level. It never falls. */
  get featureLevel(): FeatureLevel {
    return this.level;
  }

  /** The rules of the cluster's feature level. */
  get rules(): Rules {
    return this.currentRules;
  }

  /** How many databases commands may use. */
  get databaseCount(): number {
    return this.usableDatabases;
  }

  /** The steps that a script may take. */
  get scriptStepsMax(): number {
    return this.stepsMax;
  }

  /** The latest time in any entry applied, in ms since 1970; 0 before the first. It never goes
   *  back. */
  get clockMs(): number {
    return this.databases.commons.clockMs;
  }

  /** The earliest expiry time of any stored key, in ms since 1970. It is in the past while an expired key
   *  awaits removal, and Infinity if no key has a TTL. */
  get earliestExpiryMs(): number {
    return this.databases.nextToExpire.earliestExpiryMs;
  }

  /** The size of the data: see `Keyspace.dataBytes`. */
  get dataBytes(): number {
    return this.databases.dataBytes;
  }

  /** The entry's memory limit; Infinity if it has none. */
  get memoryLimitBytes(): number {
    return this.entryLimitBytes;
  }

  /** The lower of `maxmemory` and the entry's memory limit; Infinity if there is neither. */
  get limitBytes(): number {
    return Math.min(this.parts.dataBytesMax || Number.POSITIVE_INFINITY, this.entryLimitBytes);
  }

  get isOutOfMemory(): boolean {
    return this.dataBytes > this.limitBytes;
  }

  /** The error for a command that `limitBytes` refuses. */
  get outOfMemory(): ErrorReply {
    const isOfNodes = this.entryLimitBytes < (this.parts.dataBytesMax || Number.POSITIVE_INFINITY);
    return isOfNodes && this.rules.fullMemoryError ? memoryFull : outOfMemory;
  }

  /** Moves on to the entry with this index. */
  advanceIndex(index: Index): void {
    this.databases.keepPace();
    this.appliedIndex = index;
  }

  /** Sets the memory limit of the entry. The caller resets it to Infinity when the command has run. */
  limitEntry(bytes: number): void {
    this.entryLimitBytes = bytes;
  }

  advanceRevision(to: Revision): void {
    assert(to >= this.revision, () => `revision ${to} after ${this.revision}`);
    this.currentRevision = to;
  }

  advanceClock(ms: number): void {
    this.databases.commons.advanceClock(ms);
  }

  /** Replaces the parts that are named. */
  update(
    values: Partial<Pick<StateParts, Setting | 'overdrafts' | 'removals' | 'scriptTimeUs'>>,
  ): void {
    Object.assign(this.currentParts, values);
    if (values.settings !== undefined) this.adoptSettings();
  }

  raiseFeatureLevel(level: FeatureLevel): void {
    if (level <= this.level) return;
    this.level = level;
    this.currentRules = rulesAt(level);
    this.work.costs = this.rules.costs;
    this.adoptSettings();
    const { history, users } = this.parts;
    users.raiseFeatureLevel(level);
    if (!this.rules.changeFeed || history.isRecording) return;
    history.begin(revision(this.currentRevision + 1));
  }

  /** Recomputes the limits that depend on the settings and the feature level. Call it when either
   *  changes. */
  private adoptSettings(): void {
    this.stepsMax = scriptStepsOf(this.parts.settings, this.rules);
    this.usableDatabases = databaseCountOf(this.parts.settings);
    if (!this.rules.measuredWork) return;
    this.work.enforce(entryWorkFor(this.stepsMax, this.limits.entryWorkMax));
  }

  /** Covers the revision and, if the rules say so, the parts. Keys have savepoints of their own. */
  savepoint(): Savepoint {
    const { currentRevision } = this;
    const parts = this.rules.fullSavepoints ? savepointOf(this.currentParts) : null;
    return {
      commit: () => parts?.commit?.(),
      rollBack: () => {
        parts?.rollBack();
        this.currentRevision = currentRevision;
        this.adoptSettings();
      },
    };
  }

  /** Replaces everything with the state of a snapshot. */
  restore(state: RestoredState, lastApplied: Index): void {
    const { commons } = state.databases;
    commons.advanceClock(this.clockMs);
    commons.treeContext.work = this.work;
    commons.treeContext.commit();
    this.currentDatabases = state.databases;
    this.databases.open(0);
    state.parts.history.bytesMax = this.parts.history.bytesMax;
    state.parts.sessions.limits = this.parts.sessions.limits;
    this.currentParts = state.parts;
    this.adoptSettings();
    this.currentRevision = state.revision;
    this.appliedIndex = lastApplied;
    this.raiseFeatureLevel(state.featureLevel);
    this.parts.users.raiseFeatureLevel(this.level);
    this.advanceClock(state.clockMs);
  }

  /** Begins a snapshot of the current state, which can be read while the state keeps changing. Only one
   *  may be in progress. */
  beginSnapshot(): StateSnapshot {
    const { databases, level, parts } = this;
    return new StateSnapshot(databases, this.revision, level, encodeParts(parts));
  }
}
