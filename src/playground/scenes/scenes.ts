import type { RuleName } from '../rules.ts';
import { election } from './election.ts';
import { failover } from './failover.ts';
import { figure8 } from './figure-8.ts';
import { free } from './free.ts';
import { logRepair } from './log-repair.ts';
import { membership } from './membership.ts';
import { partition } from './partition.ts';
import { priceOfDisks, priceOfDistance } from './prices.ts';
import { replication } from './replication.ts';
import { returning } from './returning.ts';
import type { Scene } from './scene.ts';
import { snapshot } from './snapshot.ts';
import { splitVote } from './split-vote.ts';
import { tornLog } from './torn-log.ts';
import { twoVotes } from './two-votes.ts';

/** All scenes by their names in links, in the order in which they teach Raft. */
export const SCENES = {
  free,
  election,
  replication,
  failover,
  'split-vote': splitVote,
  'log-repair': logRepair,
  partition,
  'two-votes': twoVotes,
  'torn-log': tornLog,
  'figure-8': figure8,
  returning,
  snapshot,
  membership,
  'price-of-distance': priceOfDistance,
  'price-of-disks': priceOfDisks,
} as const;

export type SceneName = keyof typeof SCENES;
export const SCENE_NAMES = Object.keys(SCENES) as readonly SceneName[];

/** The scene that follows this one. After the last comes free play. */
export const sceneAfter = (name: SceneName): SceneName =>
  SCENE_NAMES[(SCENE_NAMES.indexOf(name) + 1) % SCENE_NAMES.length]!;

/** The scene that shows why this rule exists. */
export const sceneOf = (rule: RuleName): SceneName =>
  SCENE_NAMES.find((name) => (SCENES[name] as Scene).rule?.name === rule)!;

export const isSceneName = (name: string): name is SceneName => Object.hasOwn(SCENES, name);
