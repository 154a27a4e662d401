import type { CommandReply, LiveCluster, LiveLog, LiveNode } from '../../src/page/live-cluster.ts';
import type { Explanation } from '../../src/protocol/explain.ts';
import { unknownNode } from '../../src/server/http/node-status.ts';

/** The server's reply to a line without quotes. */
export const replyTo = (line: string, changes: Partial<CommandReply> = {}): CommandReply => ({
  text: 'OK',
  outcome: 'ok',
  words: line.split(' '),
  strings: [],
  isWrite: !/^get /i.test(line),
  ...changes,
});

export const logAt = (index: number, first = 1): LiveLog => ({
  first,
  appended: index,
  onDisk: index,
  committed: index,
  applied: index,
});

export function node(name: string, changes: Partial<LiveNode> = {}): LiveNode {
  return {
    name,
    address: `127.0.0.1:700${name.slice(-1)}`,
    condition: 'runs',
    trouble: null,
    role: 'follower',
    term: 5,
    leader: 'n2',
    votedFor: 'n2',
    vote: true,
    log: logAt(40),
    traffic: {
      commandsPerSecond: 0,
      p50Ms: null,
      p99Ms: null,
      errorsPerSecond: 0,
      fsyncsPerSecond: 0,
      fsyncMs: null,
    },
    keys: 12,
    dataBytes: 4096,
    memoryBytes: 61_000_000,
    clients: 1,
    storage: 'ok',
    suspect: false,
    differs: false,
    problems: [],
    ...changes,
  };
}

/** What is left to know about a node that doesn't answer. */
export const down = (
  name: string,
  condition: LiveNode['condition'],
  trouble: string | null = null,
) =>
  node(name, {
    ...unknownNode,
    vote: true,
    condition,
    trouble,
  });

const traffic = {
  commandsPerSecond: 1240,
  p50Ms: 0.84,
  p99Ms: 2.6,
  errorsPerSecond: 0,
  fsyncsPerSecond: 610,
  fsyncMs: 0.42,
};

export const calm: LiveCluster = {
  canAct: true,
  nodes: [node('n1'), node('n2', { role: 'leader', traffic }), node('n3')],
};

/** n2, the leader, was killed, and n3 asks for votes. */
export const election: LiveCluster = {
  canAct: true,
  nodes: [
    node('n1', { leader: null, term: 6, votedFor: 'n3' }),
    down('n2', 'stopped'),
    node('n3', { leader: null, term: 6, role: 'candidate', votedFor: 'n3' }),
  ],
};

export const elected: LiveCluster = {
  canAct: true,
  nodes: [
    node('n1', { leader: 'n3', term: 6 }),
    down('n2', 'stopped'),
    node('n3', { leader: 'n3', term: 6, role: 'leader', traffic }),
  ],
};

export const fullDisk: LiveCluster = {
  canAct: false,
  nodes: [node('n1', { storage: 'full' }), node('n2', { role: 'leader', traffic }), node('n3')],
};

const markup = '<img src=x onerror=alert(1)><b>n1</b>';

export const markupInNames: LiveCluster = {
  canAct: true,
  nodes: [
    node(markup, { role: 'leader', leader: markup, address: '<i>host</i>:7001' }),
    node('n2', { leader: markup }),
    down('n3', 'unreachable', '<script>alert(1)</script>'),
  ],
};

/** A SET that waited for its own disk, and then for the one of n1. */
export function explanation(index: number, scale = 1, command = 'SET'): Explanation {
  const step = (
    name: Explanation['steps'][number]['name'],
    at: string,
    fromUs: number,
    toUs: number,
    counts = true,
  ) => ({ name, node: at, fromUs: fromUs * scale, toUs: toUs * scale, counts });
  return {
    command,
    reply: 'OK',
    failed: false,
    arrivedMs: Date.now(),
    leader: 'n2',
    index,
    totalUs: 812 * scale,
    bytes: 58,
    messages: 4,
    fsyncs: 2,
    unconfirmed: ['n3'],
    batch: 1,
    steps: [
      step('queued', 'n2', 0, 24),
      step('appended', 'n2', 24, 61),
      step('network', 'n1', 61, 150),
      step('disk', 'n2', 61, 470, false),
      step('disk', 'n1', 150, 610),
      step('network', 'n2', 610, 700),
      step('quorum', 'n2', 700, 718),
      step('applied', 'n2', 718, 760),
      step('replied', 'n2', 760, 812),
    ],
  };
}
