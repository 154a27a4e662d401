import { election } from './election.ts';
import { failover } from './failover.ts';
import { figure8 } from './figure-8.ts';
import { free } from './free.ts';
import { membership } from './membership.ts';
import { partition } from './partition.ts';
import { priceOfDisks, priceOfDistance } from './prices.ts';
import { replication } from './replication.ts';
import { returning } from './returning.ts';
import { tornLog } from './torn-log.ts';
import { twoVotes } from './two-votes.ts';

/** All scenes by their names in links, in the order in which they teach Raft. */
export const SCENES = {
  free,
  election,
  replication,
  failover,
  partition,
  'two-votes': twoVotes,
  'torn-log': tornLog,
  'figure-8': figure8,
  returning,
  membership,
  'price-of-distance': priceOfDistance,
  'price-of-disks': priceOfDisks,
} as const;

export type SceneName = keyof typeof SCENES;
export const isSceneName = (name: string): name is SceneName => Object.hasOwn(SCENES, name);
