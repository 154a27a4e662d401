import { drawPlan } from '../sim/draw-plan.ts';
import type { Action } from './actions.ts';
import { planOf, usualCluster } from './cluster-plan.ts';
import { exactly, momentAfter } from './moment.ts';
import { Director } from './scenes/director.ts';
import type { Scene } from './scenes/scene.ts';
import { SCENES } from './scenes/scenes.ts';
import { type Script, Simulation } from './simulation.ts';
import { StabilityChecker } from './stability-checker.ts';
import type { Story, TimedAction } from './story.ts';

/** The simulated time between two checkpoints. Going back replays at most this much. */
const APART_MS = 20_000;
const KEPT_MAX = 6;
/** The limit on the simulated time of a scene. Each needs only a few seconds. */
const SCENE_MAX_MS = 30_000;
const SCOUT_STEP_MS = 100;
/** A jump replays this much at a time, so that the page can show its progress. */
const JUMP_SLICE_MS = 30_000;
/** One step skips at most this much time if nothing visible happens. */
const STEP_MAX_MS = 2000;

interface Checkpoint {
  readonly simulation: Simulation;
  /** How many of the story's actions were performed in the checkpoint's simulation. */
  readonly done: number;
}

/**
 * Plays a story forwards and backwards. A simulation can't run backwards or be copied, but it is
 * deterministic. So going back means replaying, from the start or from a checkpoint: a second
 * simulation that was run up to an earlier time while the page was idle.
 */
export class Player {
  simulation: Simulation;
  /** When the captions of the scene appear, unless the visitor interferes. */
  readonly captionsMs: readonly number[];
  private readonly begins: Story['begins'];
  private actions: readonly TimedAction[];
  /** How many of the actions were performed so far. A new action discards the remaining ones. */
  private done = 0;
  /** The latest time that the visitor has seen in this story. */
  latestMs = 0;
  /** The goal of a jump that is under way; null if none is. */
  goalMs: number | null = null;
  private checkpoints: Checkpoint[] = [];
  /** The checkpoint that is being prepared; null if none is. */
  private preparing: Checkpoint | null = null;

  constructor({ atMs, begins, actions }: Pick<Story, 'atMs' | 'begins' | 'actions'>) {
    this.begins = begins;
    this.actions = [...actions].sort((a, b) => a.atMs - b.atMs);
    this.simulation = this.newSimulation();
    this.captionsMs = this.scout();
    // A scene skips the cluster's start-up, up to its first caption.
    this.jump(atMs ?? this.captionsMs[0] ?? 0);
  }

  /** Whether the visitor has done something up to this moment. */
  get hasActed(): boolean {
    return this.done > 0;
  }

  get atMs(): number {
    return exactly(this.simulation.atMs);
  }

  /** The story up to this moment, or up to the goal of a jump that is under way. */
  get story(): Omit<Story, 'without'> {
    const { actions, begins, done, goalMs } = this;
    if (goalMs === null) return { begins, actions: actions.slice(0, done), atMs: this.atMs };
    return { begins, actions: actions.filter(({ atMs }) => atMs <= goalMs), atMs: goalMs };
  }

  advance(toMs: number): void {
    this.play(exactly(toMs));
  }

  /** Goes to any moment, earlier or later. */
  goTo(atMs: number): void {
    this.jump(atMs);
    while (this.goalMs !== null) this.continueJump();
  }

  /** Begins to go to any moment. If `goalMs` is set afterwards, `continueJump` does the rest. */
  jump(atMs: number): void {
    const to = Math.max(0, exactly(atMs));
    if (to < this.atMs) {
      const nearest = this.checkpoints.findLast(({ simulation }) => simulation.atMs <= to);
      if (nearest !== undefined) this.checkpoints.splice(this.checkpoints.indexOf(nearest), 1);
      this.simulation = nearest?.simulation ?? this.newSimulation();
      this.done = nearest?.done ?? 0;
    }
    this.goalMs = to;
    this.continueJump();
  }

  continueJump(): void {
    const goalMs = this.goalMs!;
    const toMs = Math.min(goalMs, exactly(this.atMs + JUMP_SLICE_MS));
    this.play(toMs);
    if (toMs === goalMs || this.simulation.isOver) this.stopJump();
  }

  /** Stays at the moment that a jump has reached. */
  stopJump(): void {
    this.goalMs = null;
  }

  /** Advances to the next visible event. */
  step(): void {
    const before = this.visibleState();
    const untilMs = this.atMs + STEP_MAX_MS;
    while (this.atMs < untilMs && this.visibleState() === before && !this.simulation.isOver) {
      const nextMs = this.simulation.world.scheduler.nextMs;
      this.play(Math.min(untilMs, momentAfter(Math.max(nextMs, this.atMs + 0.001))));
    }
  }

  /** Goes back to the previous visible event. */
  stepBack(): void {
    const { recording } = this.simulation;
    const now = this.atMs;
    const moments = [
      ...recording.messages.flatMap(({ endedAtMs, sentAtMs }) => [sentAtMs, endedAtMs ?? 0]),
      ...recording.states.map(({ atMs }) => atMs),
      ...recording.calls.flatMap(({ answeredAtMs, askedAtMs }) => [askedAtMs, answeredAtMs ?? 0]),
      ...recording.syncs.all.flatMap(({ fromMs, toMs }) => [fromMs, toMs ?? 0]),
    ].map(momentAfter);
    this.jump(moments.reduce((latest, ms) => (ms < now ? Math.max(latest, ms) : latest), 0));
  }

  /** Performs an action now. If the visitor has gone back, the actions after this time are discarded. */
  perform(action: Action): boolean {
    if (!this.simulation.interfere(action)) return false;
    this.actions = [...this.actions.slice(0, this.done), { atMs: this.atMs, action }];
    this.done++;
    this.latestMs = this.atMs;
    this.checkpoints = this.checkpoints.filter(({ simulation }) => simulation.atMs < this.atMs);
    this.preparing = null;
    return true;
  }

  /**
   * Works on the next checkpoint, for a few milliseconds of CPU time.
   * @returns whether there is more to prepare
   */
  prepare(sliceMs = 500): boolean {
    const goalMs = this.missingMs();
    if (goalMs === null) return false;
    this.preparing ??= this.startCheckpoint(goalMs);
    const { simulation } = this.preparing;
    const toMs = Math.min(goalMs, simulation.atMs + sliceMs);
    const done = playOn(simulation, this.actions, this.preparing.done, toMs);
    this.preparing = { simulation, done };
    if (simulation.atMs < goalMs && !simulation.isOver) return true;
    this.checkpoints = [...this.checkpoints, this.preparing].sort(
      (a, b) => a.simulation.atMs - b.simulation.atMs,
    );
    this.preparing = null;
    if (this.checkpoints.length <= KEPT_MAX) return true;
    // After a jump far back, the oldest checkpoint is the new one, and the later ones aren't needed.
    if (this.checkpoints.at(-1)!.simulation.atMs > this.atMs - APART_MS / 2) this.checkpoints.pop();
    else this.checkpoints.shift();
    return true;
  }

  /** Begins the next checkpoint. Once there are enough, the oldest one is advanced instead, which is much
   *  faster than a new run. */
  private startCheckpoint(goalMs: number): Checkpoint {
    const [oldest] = this.checkpoints;
    if (
      oldest === undefined ||
      this.checkpoints.length < KEPT_MAX ||
      oldest.simulation.atMs > goalMs
    ) {
      return { simulation: this.newSimulation(), done: 0 };
    }
    this.checkpoints.shift();
    return oldest;
  }

  /** The latest time that needs a checkpoint and has none; null if none is missing. */
  private missingMs(): number | null {
    const last = Math.floor((this.atMs - APART_MS / 2) / APART_MS);
    for (let at = last; at > Math.max(0, last - KEPT_MAX); at--) {
      const atMs = at * APART_MS;
      if (!this.checkpoints.some(({ simulation }) => simulation.atMs === atMs || simulation.isOver))
        return atMs;
    }
    return null;
  }

  private play(toMs: number): void {
    this.done = playOn(this.simulation, this.actions, this.done, toMs);
    this.latestMs = Math.max(this.latestMs, this.atMs);
  }

  /** Plays the scene in a second simulation, to learn the times of its captions in advance. */
  private scout(): readonly number[] {
    if (typeof this.begins !== 'string') return [];
    const simulation = this.newSimulation();
    while (!simulation.isPlayed && !simulation.isOver && simulation.atMs < SCENE_MAX_MS) {
      simulation.advance(simulation.atMs + SCOUT_STEP_MS);
    }
    return simulation.captions.map(({ atMs }) => momentAfter(atMs));
  }

  private newSimulation(): Simulation {
    const { begins } = this;
    if (typeof begins !== 'string') {
      return new Simulation(drawPlan(begins), ({ world }) => world.course());
    }
    const scene: Scene = SCENES[begins];
    const plan = planOf({ ...usualCluster, ...scene.cluster });
    return new Simulation(plan, scriptOf(scene), [new StabilityChecker()]);
  }

  /** A text that changes whenever something happens that the page shows. */
  private visibleState(): string {
    const { recording } = this.simulation;
    const { calls, messages, states } = recording;
    const syncs = recording.syncs.all;
    const ended = messages.reduce((sum, { end }) => sum + Number(end !== null), 0);
    const synced = syncs.reduce((sum, { toMs }) => sum + Number(toMs !== null), 0);
    const answered = calls.reduce((sum, { answer }) => sum + Number(answer !== null), 0);
    const counts = [messages, states, syncs, calls].map(({ length }) => length);
    return [...counts, ended, synced, answered].join();
  }
}

function scriptOf(scene: Scene): Script {
  return function* (simulation) {
    const { world } = simulation;
    world.observer.began(world);
    for (const server of world.servers) server.startLater(10);
    yield* scene.play(new Director(simulation));
  };
}

/**
 * Advances a simulation, and performs the actions that become due.
 * @returns how many of the actions were performed in all
 */
function playOn(
  simulation: Simulation,
  actions: readonly TimedAction[],
  done: number,
  toMs: number,
): number {
  let next = done;
  for (let one = actions[next]; one !== undefined && one.atMs <= toMs; one = actions[next]) {
    simulation.advance(one.atMs);
    simulation.interfere(one.action);
    next++;
  }
  simulation.advance(toMs);
  return next;
}
