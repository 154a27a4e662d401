import { allCheckers } from '../sim/checkers/checkers.ts';
import { RunHistory } from '../sim/checkers/run-history/run-history.ts';
import { TypedCommands } from '../sim/checkers/run-history/typed-commands.ts';
import { Observer, type SimNode } from '../sim/observer.ts';
import type { Plan } from '../sim/plan.ts';
import { TraceLog } from '../sim/trace-log.ts';
import { World } from '../sim/world.ts';
import { type Action, type ActionTarget, perform } from './actions.ts';
import { Callers } from './callers.ts';
import { Disks } from './disks.ts';
import { InvariantMonitor } from './invariant-monitor.ts';
import { momentAfter } from './moment.ts';
import { Recording } from './recording.ts';
import { PeerWire } from './wire.ts';

/**
 * What a script waits for: a time, or a condition. The condition must not depend on the time, because
 * it is only evaluated after each event.
 */
export type WaitCondition = number | (() => boolean);

export interface Caption {
  readonly atMs: number;
  readonly text: string;
}

/** A script drives the cluster without the visitor: it is a scene, or the faults and clients of `dkvs
 *  sim`. */
export type Script = (simulation: Simulation) => Generator<WaitCondition, void, void>;

/**
 * One running simulation: a cluster, the script that drives it, a recording for the page,
 * and the invariant checkers. The same plan, script and actions at the same times give the same events,
 * however the time is divided into steps.
 */
export class Simulation implements ActionTarget {
  readonly world: World;
  readonly recording: Recording;
  readonly disks: Disks;
  readonly callers: Callers;
  readonly monitor: InvariantMonitor;
  /** The last known Raft state of each node, by id. It is kept when the node's process ends. */
  readonly cores = new Map<number, NonNullable<SimNode['raftState']>>();
  private readonly log = new TraceLog(null);
  private readonly script: Generator<WaitCondition, void, void>;
  private awaited: WaitCondition | null;
  /** Whether the simulation can't continue, because its code has crashed or has found a violation
   *  itself. */
  isOver = false;
  /** Whether the script has nothing more to do. */
  isPlayed = false;
  /** Whether this is a run of `dkvs sim`, which has clients and operators of its own. */
  readonly isSimRun: boolean;
  /** The nodes that the script has paused for a moment, so that another node wins a race. */
  readonly held = new Set<string>();
  /** The texts that the script has shown to the visitor. */
  readonly captions: Caption[] = [];

  /** @param checkers invariant checkers in addition to those of `dkvs sim` */
  constructor(plan: Plan, script: Script, checkers: readonly Observer[] = []) {
    const moment = () => ({ atMs: momentAfter(this.atMs), hash: this.hash });
    this.isSimRun = Number.isFinite(plan.healAtMs);
    const typed = new TypedCommands(plan.limits);
    const usual = allCheckers(this.isSimRun ? null : typed);
    this.monitor = new InvariantMonitor([...usual, ...checkers], moment);
    this.disks = new Disks(usual.find((checker) => checker instanceof RunHistory)!);
    this.recording = new Recording(this.isSimRun, this.disks);
    const lastStates = new LastStates(this.cores);
    const world = new World(plan, [this.log, ...this.monitor.members, this.recording, lastStates]);
    this.world = world;
    const { limits } = plan;
    world.network.between = (network, host, process) =>
      new PeerWire(network, host, process, world.scheduler, limits, this.recording);
    this.callers = new Callers(world, this.recording, typed);
    this.script = script(this);
    this.awaited = 0;
  }

  get atMs(): number {
    return this.world.nowMs;
  }

  get hash(): string {
    return this.log.hash;
  }

  /** Lets time pass up to this moment. */
  advance(toMs: number): void {
    if (this.isOver) return;
    try {
      this.follow(toMs);
    } catch (thrown) {
      this.isOver = true;
      this.monitor.ended(thrown);
    }
  }

  /**
   * Performs an action of the visitor. It ends the script, whose next steps and captions rely on a
   * cluster that nothing else has touched.
   */
  interfere(action: Action): boolean {
    if (this.isOver || !perform(this, action)) return false;
    if (this.isPlayed) return true;
    this.awaited = null;
    this.isPlayed = true;
    this.recording.planned.clear();
    for (const name of this.held) perform(this, ['continue', name]);
    this.held.clear();
    return true;
  }

  private follow(toMs: number): void {
    const { scheduler } = this.world;
    for (;;) {
      const { awaited } = this;
      const hasCome = typeof awaited === 'number' ? awaited <= toMs : awaited !== null;
      if (!hasCome) break;
      if (typeof awaited === 'number') scheduler.run(awaited);
      else if (!scheduler.runUntil(awaited!, toMs)) break;
      const { done, value } = this.script.next();
      this.awaited = done === true ? null : value;
      this.isPlayed = done === true;
    }
    scheduler.run(toMs);
  }
}

/** Remembers the state of nodes whose process has ended. */
class LastStates extends Observer {
  private readonly cores: Simulation['cores'];

  constructor(cores: Simulation['cores']) {
    super();
    this.cores = cores;
  }

  override stepped({ id, raftState }: SimNode): void {
    if (raftState !== null) this.cores.set(id, raftState);
  }
}
