import type { RaftState } from '../../raft/state.ts';
import type { SimServer } from '../../sim/server.ts';
import { type Action, exists, perform, serverNamed } from '../actions.ts';
import type { RecordedCall } from '../recording.ts';
import type { Stage, WaitCondition } from '../stage.ts';

export type Acting<Result = void> = Generator<WaitCondition, Result, void>;

/**
 * The methods with which a scene drives its cluster: show a caption, wait, send a command, elect a
 * node.
 */
export class Director {
  private readonly stage: Stage;

  constructor(stage: Stage) {
    this.stage = stage;
  }

  say(text: string): void {
    this.stage.captions.push({ atMs: this.stage.atMs, text });
  }

  do(...action: Action): void {
    perform(this.stage, action);
  }

  *wait(ms: number): Acting {
    yield this.stage.atMs + ms;
  }

  /** A client sends a command, and the scene waits for the answer. */
  *answer(line: string, client = 'client'): Acting<RecordedCall> {
    const call = this.ask(line, client);
    yield () => call.answer !== null;
    return call;
  }

  ask(line: string, client = 'client'): RecordedCall {
    return this.stage.callers.call(client, line)!;
  }

  /** Pauses a node without showing it as frozen, as if it were slower than the others. */
  hold(name: string): void {
    this.stage.held.add(name);
    this.do('freeze', name);
  }

  release(name: string): void {
    this.stage.held.delete(name);
    this.do('continue', name);
  }

  server(name: string): SimServer {
    return serverNamed(this.stage.world, name)!;
  }

  core(name: string): RaftState | null {
    return this.server(name).raftState;
  }

  get names(): readonly string[] {
    return this.stage.world.servers.filter(exists).map(({ name }) => name);
  }

  /** The leader of the latest term. */
  get leader(): string | null {
    return this.stage.world.leader?.name ?? null;
  }

  others(...names: readonly string[]): readonly string[] {
    return this.names.filter((name) => !names.includes(name));
  }

  /** Waits until the cluster has a leader and is idle. */
  *ready(): Acting {
    const isQuiet = () => {
      const { leader: node, servers } = this.stage.world;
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
   * Makes this node the leader, by pausing the others until it asks for their votes.
   * @param absent a node to leave alone
   */
  *elect(name: string, absent: string | null = null): Acting {
    const rivals = this.others(name).filter((one) => one !== absent && this.server(one).isUp);
    for (const rival of rivals) this.hold(rival);
    yield () => (this.core(name)?.role ?? 'follower') !== 'follower';
    for (const rival of rivals) this.release(rival);
    yield () => this.core(name)?.role === 'leader';
  }
}
