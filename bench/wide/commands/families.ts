import { commands } from '../../../src/protocol/commands/command-table.ts';
import { differing, type Family } from './case.ts';
import { collectionFamilies } from './collection-cases.ts';
import { connectionFamilies } from './connection-cases.ts';
import { scriptFamilies } from './script-cases.ts';
import { stringFamilies } from './string-cases.ts';

/** Each HELP subcommand of the command table, beside one that every Redis has. */
const help: Family = {
  sizes: [{ name: 'small', elements: 1, bytes: 1 }],
  fill: () => [],
  cases: differing(
    ...commands.filter(({ name }) => name.endsWith('|help')).map(({ syntax }) => syntax),
  ).map((one) => ({ ...one, redis: 'CLIENT HELP' })),
};

export const families: readonly Family[] = [
  ...[...stringFamilies, ...collectionFamilies, ...scriptFamilies, ...connectionFamilies, help],
];

/** The commands that have no case, by the reason. */
export const UNTIMED: Readonly<Record<string, readonly string[]>> = {
  'it ends a connection; the scene of short connections sends it': ['quit'],
  'the cases of the library and the gateway send it': ['once', 'gateway'],
  'only a follower sends it; see the benchmark `throughput`': ['forward', 'as'],
  'the cases of `dkvs backup` send it; see also the benchmark `archive`': [
    ...['backup|begin', 'backup|end', 'backup|entries', 'backup|log', 'backup|open'],
    ...['backup|point', 'backup|read'],
  ],
  'it changes the members; see the benchmarks `size` and `failover`': [
    ...['member|add', 'member|check', 'member|move', 'member|remove', 'transfer'],
  ],
  'it lasts as long as its argument says': ['prefixes', 'top'],
  'Redis answers it with an error here': ['script|kill', 'acl|save'],
};
