import { isWord } from '../../kv/commands/keywords.ts';
import { aclCommands } from './acl.ts';
import { backupCommands } from './backup.ts';
import { changesCommands } from './changes.ts';
import { clusterCommands } from './cluster.ts';
import type { ConnectionDefinition } from './connection-definition.ts';
import { explainCommands } from './explain.ts';
import { forwardingCommands } from './forwarding.ts';
import { loadCommands } from './load.ts';
import { memberCommands } from './member.ts';
import { onceCommands } from './once.ts';
import { pubsubCommands } from './pubsub.ts';
import { readCommands } from './reads.ts';
import { scriptCommands } from './scripts.ts';
import { sentinelCommands } from './sentinel.ts';
import { serverCommands } from './server.ts';
import { sessionCommands } from './session.ts';
import { transactionCommands } from './transactions.ts';

/** The commands that aren't replicated: about the connection, the node or the cluster. */
const definitions = [
  ...transactionCommands,
  ...sessionCommands,
  ...readCommands,
  ...pubsubCommands,
  ...clusterCommands,
  ...sentinelCommands,
  ...memberCommands,
  ...forwardingCommands,
  ...serverCommands,
  ...aclCommands,
  ...scriptCommands,
  ...backupCommands,
  ...onceCommands,
  ...explainCommands,
  ...loadCommands,
  ...changesCommands,
] as const;

/** The names of all commands that aren't replicated. They are the keys of `connectionHandlers`. */
export type ConnectionCommandName = (typeof definitions)[number]['name'];
export type ConnectionCommand = ConnectionDefinition<ConnectionCommandName>;

export const connectionCommands: readonly ConnectionCommand[] = definitions;

/** Subcommands of Redis that DKVS lacks, for commands that it has. */
const lacking: ReadonlyMap<string, readonly string[]> = new Map([
  ['acl', words('load')],
  ['latency', words('doctor graph history reset')],
  ['client', words('caching getredir import-source pause trackinginfo unpause')],
  [
    'cluster',
    words(
      'addslots addslotsrange bumpepoch count-failure-reports delslots delslotsrange failover ' +
        'flushslots forget getkeysinslot links meet migration myshardid replicas replicate reset ' +
        'saveconfig set-config-epoch setslot slaves slot-stats',
    ),
  ],
  [
    'sentinel',
    words(
      'config debug failover flushconfig info-cache is-master-down-by-addr monitor ' +
        'pending-scripts remove reset set simulate-failure',
    ),
  ],
  ['command', words('getkeysandflags')],
  ['config', words('resetstat rewrite')],
  ['module', words('load loadex unload')],
  ['object', words('freq idletime')],
  ['memory', words('doctor malloc-stats purge stats')],
]);

function words(line: string): readonly string[] {
  return line.split(' ');
}

/** Whether Redis has the subcommand and DKVS lacks it. @param command in lower case */
export function lacksSubcommand(command: string, subcommand: Uint8Array): boolean {
  return lacking.get(command)?.some((name) => isWord(subcommand, name)) === true;
}
