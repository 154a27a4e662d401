import type { Index } from '../../base/log/ids.ts';
import type { Message } from '../../raft/messages.ts';
import type { RaftState } from '../../raft/state.ts';
import type { Role } from '../../raft/trace.ts';
import type { SimServer } from '../../sim/server.ts';
import { type Action, DELAY_MS, perform } from '../actions.ts';
import { exists, serverNamed } from '../machines.ts';
import type { RecordedCall, RecordedMessage } from '../recording.ts';
import type { Simulation, WaitCondition } from '../simulation.ts';

/** The time between a caption and the next step of its scene. Playback stops in between. */
const AFTER_CAPTION_MS = 0.01;

export type Acting<Result = void> = Generator<WaitCondition, Result, void>;

/**
 * The methods with which a scene drives its cluster: show a caption, wait, send a command, elect a
 * node.
 */
export class Director {
  private readonly simulation: Simulation;

  constructor(simulation: Simulation) {
    this.simulation = simulation;
  }

  /** Shows a caption. The visitor reads it in the state before the scene's next step. */
  *say(text: string): Acting {
    this.simulation.captions.push({ atMs: this.simulation.atMs, text });
    yield* this.wait(AFTER_CAPTION_MS);
  }

  get nowMs(): number {
    return this.simulation.atMs;
  }

  do(...action: Action): void {
    perform(this.simulation, action);
  }

  *wait(ms: number): Acting {
    yield this.simulation.atMs + ms;
  }

  /** A client sends a command, and the scene waits for the answer. */
  *answer(line: string, client = 'client'): Acting<RecordedCall> {
    const call = this.ask(line, client);
    yield () => call.answer !== null;
    return call;
  }

  ask(line: string, client = 'client'): RecordedCall {
    return this.simulation.callers.call(client, line)!;
  }

  /** Adds a member, and waits until it runs. */
  *add(name: string): Acting {
    this.do('add', name);
    yield () => this.names.includes(name) && this.core(name) !== null;
  }

  /** Waits until a node sends a message for which `fits` is true. */
  *message(fits: (message: RecordedMessage) => boolean): Acting<RecordedMessage> {
    const { recording } = this.simulation;
    const afterId = recording.messages.at(-1)?.id ?? 0;
    const find = () => recording.messages.find((one) => one.id > afterId && fits(one));
    yield () => find() !== undefined;
    return find()!;
  }

  /** Delays the next message of this kind between two nodes. */
  delayNext(kind: Message['kind'], from: string, to: string): void {
    const way = `${kind} ${this.server(from).id} ${this.server(to).id}`;
    this.simulation.recording.planned.set(way, DELAY_MS);
  }

  /** Freezes a node until `release`, or until the visitor takes over. */
  hold(name: string): void {
    this.simulation.held.add(name);
    this.do('freeze', name);
  }

  release(name: string): void {
    this.simulation.held.delete(name);
    this.do('continue', name);
  }

  server(name: string): SimServer {
    return serverNamed(this.simulation.world, name)!;
  }

  core(name: string): RaftState | null {
    return this.server(name).raftState;
  }

  termOf(name: string): number {
    return this.core(name)!.currentTerm;
  }

  lastIndexOf(name: string): number {
    return this.core(name)?.log.lastIndex ?? 0;
  }

  entryTermOf(name: string, index: number): number {
    return this.core(name)!.log.termAt(index as Index);
  }

  /** The nodes that have this role. */
  all(role: Role): readonly string[] {
    return this.names.filter((name) => this.core(name)?.role === role);
  }

  /** Waits until a node has this role. @returns its name */
  *firstToBe(role: Role): Acting<string> {
    yield () => this.all(role).length > 0;
    return this.all(role)[0]!;
  }

  get names(): readonly string[] {
    return this.simulation.world.servers.filter(exists).map(({ name }) => name);
  }

  /** The leader of the latest term. */
  get leader(): string | null {
    return this.simulation.world.leader?.name ?? null;
  }

  others(...names: readonly string[]): readonly string[] {
    return this.names.filter((name) => !names.includes(name));
  }

  /** Waits until the cluster has a leader and is idle. */
  *ready(): Acting {
    const isQuiet = () => {
      const { leader: node, servers } = this.simulation.world;
      const leader = node?.raftState;
      const level = Math.min(...servers.map(({ featureLevel }) => featureLevel));
      if (leader == null || leader.log.clusterLevel < level) return false;
      return servers.every(({ raftState: one }) => {
        return one?.commitIndex === leader.log.lastIndex && one.leaderId === leader.id;
      });
    };
    yield isQuiet;
  }

  /**
   * Makes this node the leader, by pausing the others until it asks for their votes. A node that the
   * scene already holds stays paused.
   */
  *elect(name: string): Acting {
    const { held } = this.simulation;
    const rivals = this.others(name).filter((one) => !held.has(one) && this.server(one).isUp);
    for (const rival of rivals) this.hold(rival);
    yield () => (this.core(name)?.role ?? 'follower') !== 'follower';
    for (const rival of rivals) this.release(rival);
    yield () => this.core(name)?.role === 'leader';
  }
}
