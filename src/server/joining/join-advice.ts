import { resolve } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { shellWord } from '../../nodejs/quoting.ts';
import type { Settings } from '../../nodejs/settings/settings.ts';
import type { FailureCode } from '../../replica/failure.ts';
import { newDirectory, unusedPath } from '../directory/new-directory.ts';
import { StartError } from '../open-server.ts';
import type { RunningServer, ServeSettings } from '../serve-contract.ts';
import { othersThan } from '../settings/member-addresses.ts';
import { joinCommand, type NewNode } from './join-command.ts';

const LOOK_MS = 1000;

/**
 * Warns when a cluster that was started with one node has grown. With its original command and an empty
 * data directory, that node would start another cluster, if it came back before the others
 * (docs/internals/admission.md). So the log suggests a command with `--join`, which can't do that, at
 * each start and as soon as another member joins.
 */
export async function adviseJoin(
  server: Pick<RunningServer, 'members'>,
  serve: ServeSettings,
  settings: Settings,
): Promise<void> {
  const { dataDirectory, log, self } = serve;
  const join = await unlistedMembers(server, serve);
  if (join === null) return;
  const node = { self, join, replaces: null, dataDirectory, others: settings };
  const command = joinCommand(node);
  const message =
    `${self.name} is no longer alone, so start it with --join from now on. If it lost its data directory, its ` +
    `present command could begin a second, empty cluster: ${command}`;
  log({ level: 'warn', event: 'use-join', message, fields: { command } });
}

/** Waits until a node that was started alone has other members. @returns their addresses; null at once
 *  for any other node */
export async function unlistedMembers(
  server: Pick<RunningServer, 'members'>,
  { join, members, self }: ServeSettings,
): Promise<readonly string[] | null> {
  if (join !== null || members.length > 1) return null;
  const others = () => othersThan(self.name, server.members());
  while (others().length === 0) await pause(LOOK_MS, undefined, { ref: false });
  return others();
}

/** After these failures, the node can continue with a new data directory, which the cluster fills. */
const REJOINS: Partial<Record<FailureCode, { readonly isMember: boolean }>> = {
  contradicted: { isMember: true },
  emptied: { isMember: true },
  foreign: { isMember: true },
  missing: { isMember: true },
  removed: { isMember: false },
  rot: { isMember: true },
  second: { isMember: true },
  stale: { isMember: true },
  state: { isMember: true },
};

/** How the node can rejoin its cluster as a new member after this failure; null if that can't help. */
export function rejoinAfter(error: Error, serve: ServeSettings): Omit<NewNode, 'others'> | null {
  if (!(error instanceof StartError)) return null;
  const { code } = error.failure;
  const rejoins = REJOINS[code];
  const { dataDirectory, self } = serve;
  const known = othersThan(self.name, error.members);
  const join =
    known.length > 0 ? known : (serve.join?.nodes ?? othersThan(self.name, serve.members));
  if (rejoins === undefined || join.length === 0) return null;
  return {
    self,
    join,
    replaces: rejoins.isMember ? self.name : null,
    dataDirectory: code === 'emptied' ? dataDirectory : newDirectory(dataDirectory),
  };
}

/** The text to print about a failure. It includes the command with which the node rejoins its cluster, if
 *  that can help. @param service the systemd service that runs the node; null if there is none */
export function explained(
  error: Error,
  serve: ServeSettings,
  settings: Settings,
  service: string | null,
): string {
  const node = rejoinAfter(error, serve);
  if (node === null) return error.message;
  const { name } = node.self;
  // After these failures, the directory has writes that the cluster lacks. They are saved first.
  const savings: Partial<Record<FailureCode, readonly string[]>> = {
    contradicted: ['dkvs', 'recover', serve.dataDirectory, '--to', `${name}.backup`],
    second: ['dkvs', 'export', `${name}.jsonl`, '--data', serve.dataDirectory],
  };
  const saving = error instanceof StartError ? savings[error.failure.code] : undefined;
  if (service !== null) {
    const line = rejoinAsService(
      service,
      { ...node, others: settings },
      serve.dataDirectory,
      saving,
    );
    return `${error.message}\nFor the service ${service}, run this as root:\n  ${line}`;
  }
  const first = saving === undefined ? '' : `  ${saving.map(shellWord).join(' ')}\n`;
  return `${error.message}\n${first}  ${joinCommand({ ...node, others: settings })}`;
}

/**
 * One line for a shell, which brings the node back without a change to its service. The service may write
 * only to its own directory, which may be a mount point, so old files move to a folder inside it.
 */
function rejoinAsService(
  service: string,
  node: NewNode,
  ownDirectory: string,
  saving: readonly string[] | undefined,
): string {
  const dataDirectory = resolve(ownDirectory);
  const old = unusedPath(`${dataDirectory}/old`);
  const setAside = [
    ['mkdir', old],
    [
      'find',
      `${dataDirectory}/`,
      '-maxdepth',
      '1',
      '-type',
      'f',
      '-exec',
      'mv',
      '-t',
      old,
      '{}',
      '+',
    ],
  ];
  const before = [
    ['systemctl', 'stop', service],
    ...(saving === undefined ? [] : [saving]),
    ...(node.dataDirectory === ownDirectory ? [] : setAside),
  ];
  return [
    ...before.map((words) => words.map(shellWord).join(' ')),
    joinCommand({ ...node, dataDirectory }, 'join'),
    `systemctl start ${shellWord(service)}`,
  ].join(' && ');
}
