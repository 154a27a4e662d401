import { usageError } from '../../src/nodejs/exit.ts';
import type { LoadOrder } from '../load/load.ts';
import * as systems from './systems.ts';

/** One row of the result: a system, and the commands that it gets. */
export interface Step {
  /** For `--servers`. */
  readonly name: string;
  /** Also its row in docs/reference/replication-cost.md. */
  readonly title: string;
  /** Steps with the same system share its processes. */
  readonly system: systems.System;
  readonly order: Partial<LoadOrder>;
}

const step = (
  name: string,
  title: string,
  system: systems.System,
  order: Partial<LoadOrder> = {},
): Step => ({ name, title, system, order });

export const FLOOR: Step = step('floor', 'the floor', systems.floor);
export const THREE_NODES: Step = step('3', 'three nodes', systems.nodes(3));
export const ONE_REDIS: Step = step('redis', 'one Redis', systems.redis);

const reads = (level: string): Step =>
  step(level, `${level} read`, THREE_NODES.system, {
    getPercent: 100,
    firstCommand: ['READS', level],
  });

/** What the page shows. The floor is next to three nodes, so that they run one after the other. */
export const DEFAULT_STEPS: readonly Step[] = [
  step('answer', 'only answers', systems.answering('answer')),
  step('1', 'one node', systems.nodes(1)),
  FLOOR,
  THREE_NODES,
  step('5', 'five nodes', systems.nodes(5)),
  step('tls', 'three nodes, TLS', systems.withTls),
  step('slow-disk', 'three nodes, 1 ms disk', systems.onSlowDisks),
  step('regions', 'three regions', systems.inRegions),
  ...['stale', 'index', 'log'].map(reads),
];

export const REDIS_STEPS: readonly Step[] = [
  ONE_REDIS,
  step('replicas', 'Redis, two replicas', systems.replicatedRedis),
  // With the Redis that was asked, one replica makes a majority of three.
  step('wait', 'Redis, two replicas, WAIT 1', systems.replicatedRedis, { replicas: 1 }),
];

export const OTHER_STEPS: readonly Step[] = [
  step('net', 'only answers, with node:net', systems.answering('answer-net')),
  step('sync', 'only syncs one log', systems.logging),
  step('7', 'seven nodes', systems.nodes(7)),
  ...REDIS_STEPS,
];

export const namesOf = (steps: readonly Step[]): string => steps.map(({ name }) => name).join(',');

/** The steps of a list like `floor,3`. @throws CliError for an unknown name. */
export function stepsOf(list: string): readonly Step[] {
  const all = [...DEFAULT_STEPS, ...OTHER_STEPS];
  return [...new Set(list.split(','))].map((name) => {
    const found = all.find((each) => each.name === name);
    if (found === undefined) throw usageError(`unknown server ${name}`, `known: ${namesOf(all)}`);
    return found;
  });
}
