// A cluster that only pretends, to work on the page: node build/tests/page/play.js [PORT]

import type { LiveCluster, LiveCondition, LiveNode } from '../../src/page/live-cluster.ts';
import { calm, down, explanation, logAt, node } from './clusters.ts';
import { MockServer } from './mock-server.ts';

const STEP_MS = 40;
const ELECTION_MS = 300;

const conditions: Record<string, LiveCondition> = {
  kill: 'stopped',
  freeze: 'frozen',
  'cut-off': 'cut-off',
};

export class Play {
  private readonly mock: MockServer;
  private readonly conditions = new Map<string, LiveCondition>();
  private readonly indexes = new Map([
    ['n1', 40],
    ['n2', 40],
    ['n3', 40],
  ]);
  private leader: string | null = 'n2';
  private term = 5;
  private leaderlessMs = 0;
  private readonly timer: NodeJS.Timeout;
  /** Writes per second. */
  load = 6;

  private constructor(mock: MockServer) {
    this.mock = mock;
    mock.onAction = (name, action) => this.conditions.set(name, conditions[action] ?? 'runs');
    mock.onCommand = (line) => this.command(line);
    this.timer = setInterval(() => mock.show(this.step()), STEP_MS);
  }

  static async start(port: number): Promise<Play> {
    return new Play(await MockServer.start(calm, port));
  }

  get url(): string {
    return this.mock.url;
  }

  close(): Promise<void> {
    clearInterval(this.timer);
    return this.mock.close();
  }

  private command(line: string): string {
    const index = this.write(1);
    this.mock.slow = [explanation(index, 1 + Math.random() * 20), ...this.mock.slow]
      .sort((a, b) => b.totalUs - a.totalUs)
      .slice(0, 8);
    if (/^explain/i.test(line)) return JSON.stringify(explanation(index));
    return /^get/i.test(line) ? '"hello"' : 'OK';
  }

  private write(count: number): number {
    const last = Math.max(...this.indexes.values()) + count;
    for (const name of this.indexes.keys()) {
      if (this.runs(name) && this.leader !== null) this.indexes.set(name, Math.floor(last));
    }
    return Math.floor(last);
  }

  private runs = (name: string) => (this.conditions.get(name) ?? 'runs') === 'runs';

  private step(): LiveCluster {
    if (this.leader !== null && !this.runs(this.leader)) this.leader = null;
    const running = [...this.indexes.keys()].filter(this.runs);
    this.leaderlessMs = this.leader === null ? this.leaderlessMs + STEP_MS : 0;
    const isCandidateAround = this.leader === null && this.leaderlessMs > ELECTION_MS / 2;
    if (this.leaderlessMs > ELECTION_MS && running.length > 1) {
      this.leader = running.at(-1)!;
      this.term += 1;
    }
    if (Math.random() < (this.load * STEP_MS) / 1000) {
      this.write(Math.max(1, Math.round((this.load * STEP_MS) / 1000)));
    }
    const nodes = [...this.indexes].map(([name, index]): LiveNode => {
      const condition = this.conditions.get(name) ?? 'runs';
      if (condition !== 'runs') return down(name, condition);
      const isLeader = name === this.leader;
      const isCandidate = isCandidateAround && this.leader === null && name === running.at(-1);
      return node(name, {
        role: isLeader ? 'leader' : isCandidate ? 'candidate' : 'follower',
        term: this.term + (isCandidate ? 1 : 0),
        leader: this.leader,
        log: { ...logAt(index), ...(isLeader && this.load > 50 ? { appended: index + 3 } : {}) },
        clients: isLeader ? 4 : 1,
        traffic: {
          commandsPerSecond: isLeader ? this.load * (0.9 + Math.random() * 0.2) : 0,
          p50Ms: isLeader ? 0.7 + Math.random() * 0.2 : null,
          p99Ms: isLeader ? 1.6 + Math.random() * 1.5 : null,
          errorsPerSecond: 0,
          fsyncsPerSecond: this.load,
          fsyncMs: 0.3 + Math.random() * 0.2,
        },
      });
    });
    return { canAct: true, nodes };
  }
}

if (process.argv[1]?.endsWith('play.js')) {
  const { url } = await Play.start(Number(process.argv[2] ?? 0));
  console.log(`${url}#token`);
}
