import assert from 'node:assert/strict';
import { defaultLimits, type Limits } from '../../src/base/limits.ts';
import { EntryType } from '../../src/base/log/entry.ts';
import { FEATURE_LEVEL, FIRST_FEATURE_LEVEL } from '../../src/base/log/feature-level.ts';
import { incarnation, index, NOBODY, nodeId, term } from '../../src/base/log/ids.ts';
import { LOG_START, type SnapshotInfo } from '../../src/base/log/snapshot.ts';
import type { Prng } from '../../src/base/prng.ts';
import type { Configuration } from '../../src/raft/configuration.ts';
import type { Effects } from '../../src/raft/effects.ts';
import type { Message } from '../../src/raft/messages.ts';
import type { Progress } from '../../src/raft/progress.ts';
import { Raft, type RaftOptions } from '../../src/raft/raft.ts';
import { defaultTiming } from '../../src/raft/timing.ts';
import { levelSteps } from '../../src/replica/level-steps.ts';
import { entryOf, nextTimeoutMs } from './harness.ts';
import {
  acknowledgement,
  appendEntries,
  preVoteResponse,
  requestVoteResponse,
  describe as say,
} from './say.ts';

/** The configuration with these voters and learners. */
export function configurationOf(
  voters: readonly number[],
  learners: readonly number[] = [],
): Configuration {
  const members = [...voters, ...learners].map((id) => {
    return { id: nodeId(id), name: `n${id}`, host: `n${id}`, port: 7001, peerPort: 17001 };
  });
  return { clusterId: new Uint8Array(16), members, voters: voters.map(nodeId) };
}

export function snapshotOf(at: number, ofTerm = 1, bytes = 100): SnapshotInfo {
  return { index: index(at), term: term(ofTerm), id: 7, bytes };
}

export interface SoloOptions extends Partial<Omit<RaftOptions, 'limits'>> {
  readonly nodes?: number;
  readonly limits?: Partial<Limits>;
}

/**
 * The core of node 1 alone. Unlike with a `Harness`, the test plays all peers, so it can put any message
 * at any moment. Every random timeout is the shortest, unless `drawsLongest` is set.
 */
export class Solo {
  nowMs = 0;
  drawsLongest = false;
  readonly raft: Raft;
  /** What the last turn has asked the host to do. */
  effects: Effects | null = null;

  constructor({ nodes = 3, limits, ...options }: SoloOptions = {}) {
    this.raft = new Raft({
      id: nodeId(1),
      incarnation: incarnation(1),
      voters: Array.from({ length: nodes }, (_, i) => nodeId(i + 1)),
      hardState: { currentTerm: term(0), votedFor: NOBODY, suspect: false },
      log: {
        base: LOG_START,
        lastIndex: index(0),
        termRuns: [],
        levelRises: [],
        configurations: [],
      },
      featureLevel: FEATURE_LEVEL,
      oldestLevel: FIRST_FEATURE_LEVEL,
      levelSteps,
      snapshot: null,
      commitIndex: index(0),
      firstConfiguration: null,
      timing: defaultTiming,
      onlyVoterDelayMs: 0,
      limits: { ...defaultLimits, ...limits },
      random: { below: (end: number) => (this.drawsLongest ? end - 1 : 0) } as Prng,
      trace: null,
      nowMs: 0,
      ...options,
    });
  }

  /** The leader of term 1. Every member has its whole log, and it has applied that. */
  static leader(options: SoloOptions = {}): Solo {
    const node = new Solo(options).elect();
    node.acknowledge(...node.raft.state.peers.map(({ id }) => id));
    node.apply();
    return node;
  }

  /** A follower of node 2, with durable and uncommitted entries of these terms. */
  static follower(terms: readonly number[] = [1], options: SoloOptions = {}): Solo {
    const node = new Solo(options);
    const entries = terms.map((ofTerm, i) => entryOf(i + 1, ofTerm));
    node.connected(2);
    node.hear(appendEntries(2, 1, terms.at(-1)!, [0, 0], entries));
    node.sync();
    return node;
  }

  /** The messages of the last turn, without the sender. Those that wait for the disk begin with `later`. */
  get sent(): string[] {
    const { messages = [], promises = [] } = this.effects ?? {};
    const line = (message: Message) => say(message).replace(/^\d+->/, '');
    return [...messages.map(line), ...promises.map((message) => `later ${line(message)}`)];
  }

  /** Gives the core inputs, and takes their effects. @returns the messages */
  turn(inputs: (raft: Raft) => unknown = () => {}): string[] {
    inputs(this.raft);
    this.effects = this.raft.takeEffects(this.nowMs);
    return this.sent;
  }

  hear(...messages: Message[]): string[] {
    for (const message of messages) this.raft.step(this.nowMs, message);
    return this.turn();
  }

  /** A message of the current term from the first process of a peer, unless `fields` say otherwise. */
  message(from: number, kind: Message['kind'], fields: object = {}): Message {
    const { currentTerm, id } = this.raft.status;
    return { kind, from, to: id, term: currentTerm, incarnation: 1, ...fields } as Message;
  }

  hearFrom(from: number, kind: Message['kind'], fields: object = {}): string[] {
    return this.hear(this.message(from, kind, fields));
  }

  /** These followers acknowledge the whole log. */
  acknowledge(...followers: number[]): string[] {
    const { currentTerm, log } = this.raft.status;
    return this.hear(...followers.map((id) => acknowledgement(id, 1, currentTerm, log.lastIndex)));
  }

  connected(peer: number, life = 1): string[] {
    return this.turn((raft) => raft.peerConnected(this.nowMs, nodeId(peer), incarnation(life)));
  }

  /** The next timer runs out, exactly on time. */
  timeout(): string[] {
    this.nowMs = Math.max(this.nowMs, nextTimeoutMs(this.raft));
    return this.turn((raft) => raft.tick(this.nowMs));
  }

  /** The disk completes all its requests. */
  sync(): string[] {
    return this.turn((raft) => raft.persisted(this.nowMs, raft.state.durability.lastSequence));
  }

  apply(): void {
    this.turn((raft) => raft.applied(raft.status.commitIndex));
  }

  /** Appends commands whose records have these sizes. @returns the messages */
  propose(...sizes: number[]): string[] {
    for (const bytes of sizes) this.raft.propose(EntryType.Command, new Uint8Array(bytes));
    return this.turn();
  }

  /** Takes a snapshot of an applied entry, and removes the log up to it. */
  compact(at: number): string[] {
    const snapshot = snapshotOf(at, this.raft.status.log.termAt(index(at)));
    this.raft.snapshotTaken(snapshot);
    return this.turn((raft) => raft.compacted(snapshot));
  }

  /** Becomes a candidate of the next term, whose own vote isn't durable yet. */
  campaign(): this {
    const { currentTerm, peers } = this.raft.state;
    this.timeout();
    this.hear(...peers.map(({ id }) => preVoteResponse(id, 1, currentTerm + 1, true)));
    return this;
  }

  /** Wins the next term. No follower has answered its first entry yet. */
  elect(): this {
    this.campaign().sync();
    const { currentTerm, peers } = this.raft.state;
    this.hear(...peers.map(({ id }) => requestVoteResponse(id, 1, currentTerm, true)));
    this.sync();
    assert.equal(this.raft.status.role, 'leader');
    return this;
  }

  progress(peer: number): Progress {
    return this.raft.state.progressOf(nodeId(peer))!;
  }
}
