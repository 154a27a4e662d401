import { linesText } from '../../base/texts.ts';
import type { Client } from '../../client/client.ts';
import { parseTarget, securityOfUrl } from '../../client/cluster-url.ts';
import { UnavailableError } from '../../client/errors.ts';
import { CliError, ExitCode, usageError } from '../../nodejs/exit.ts';
import { flag } from '../../nodejs/settings/options.ts';
import type { Settings } from '../../nodejs/settings/settings.ts';
import { tlsFilesOf } from '../../nodejs/settings/tls-options.ts';
import { joinCommand, unknownFlags } from '../../server/joining/join-command.ts';
import {
  type ListedMember,
  listKnownMembers,
  listMembers,
} from '../../server/joining/member-list.ts';
import type { MemberAddress } from '../../server/settings/member-addresses.ts';
import { actionOf } from '../arguments/positionals.ts';
import type { CliCommand } from '../command.ts';
import { nodeOptions, nodesOf, withClient } from '../connect.ts';
import { effectLines, effectOf } from '../member/effect.ts';
import { followChange } from '../member/follow-change.ts';
import { changeOf, type MemberChange } from '../member/member-change.ts';
import { moveWarning } from '../member/moved-member.ts';
import { refusedChange } from '../member/refused-change.ts';
import type { Io } from '../output/io.ts';
import { jsonOption, table } from '../output/reply-format.ts';

const ACTIONS = ['list', 'add', 'remove', 'replace', 'move'] as const;

export const command: CliCommand = {
  name: 'member',
  group: 'cluster',
  summary: 'Lists, adds, removes, replaces and moves the members of the cluster.',
  usage: 'list | add NEW=HOST:PORT | remove NAME | replace OLD NEW=HOST:PORT | move NAME=HOST:PORT',
  description: [
    'The cluster keeps running. A new member gets the data first, and then its vote. Start it with',
    '"dkvs serve --join": that adds it as well, so "add" and "replace" are rarely needed.',
    'The command waits until the change is complete, and shows its progress. Ctrl-C only ends the wait,',
    'with exit code 1.',
    '"move" warns if the member does not answer at its new address yet.',
    '--dry-run shows what a change would do, or why it would be refused, and changes nothing.',
    '--json prints one object per member and line: id, name, address, and role ("voter", "learner" while',
    'it has no vote yet, or "leaving").',
  ],
  examples: [
    'dkvs member list',
    'dkvs member remove n3 --dry-run',
    'dkvs member remove n3',
    'dkvs member replace n3 n4=10.0.0.4:7001',
    'dkvs member move n2=10.0.1.2:7001',
  ],
  options: [...nodeOptions, jsonOption, flag('dry-run', 'show what would change, and do nothing')],
  actions: ACTIONS,
  async run({ settings, positionals }, io) {
    const { action, rest } = actionOf('member', ACTIONS, positionals);
    const isList = action === 'list';
    if (isList && rest.length > 0) throw usageError('member list takes no argument');
    const change = isList ? null : changeOf(action, rest);
    return await withClient(settings, io, async (client) => {
      if (change === null) {
        print(await currentOrKnown(client, io), settings, io);
        return ExitCode.Ok;
      }
      const members = await listMembers(client);
      const isTrial = settings.flag('dry-run');
      try {
        await client.command(['MEMBER', ...(isTrial ? ['CHECK'] : []), ...change.command]);
      } catch (error) {
        throw refusedChange(error);
      }
      if (isTrial) {
        const effect = effectOf(change, members);
        const lines = settings.flag('json')
          ? [JSON.stringify(effect)]
          : effectLines(effect, change);
        io.stdout.write(linesText(lines));
        return ExitCode.Ok;
      }
      if (change.joins !== null) {
        io.stderr.write(
          `Start ${change.joins.name} now: ${howToStart(change.joins.place, settings)}\n`,
        );
      }
      const changed = await followChange(client, change, io);
      if (changed === null) throw new CliError(ExitCode.Other, ...interrupted(change));
      print(changed, settings, io);
      if (change.moves !== null) {
        const timeoutMs = settings.duration('timeout', 1);
        io.stderr.write(
          linesText(await moveWarning(client, change.moves.place, members, timeoutMs)),
        );
      }
      return ExitCode.Ok;
    });
  },
};

/** Lists the current members or, if there is no leader, the last members that a node knows. */
async function currentOrKnown(client: Client, io: Io): Promise<readonly ListedMember[]> {
  try {
    return await listMembers(client);
  } catch (error) {
    if (!(error instanceof UnavailableError)) throw error;
    const known = await listKnownMembers(client).catch(() => {
      throw error;
    });
    io.stderr.write(`This list may be old, because no leader confirms it. ${error.message}\n`);
    return known;
  }
}

/** Tells the operator how to start the member that was just added. */
function howToStart(self: MemberAddress, settings: Settings): string {
  const { tls, user, password } = securityOfUrl(parseTarget(settings.text('connect')), false);
  const hasTls = tls === true || tlsFilesOf(settings) !== null;
  const hasUsers =
    (user ?? password) !== undefined || settings.has('user') || settings.has('password-file');
  const others = unknownFlags(self, { hasTls, hasUsers });
  const join = nodesOf(settings);
  return joinCommand({ self, join, replaces: null, dataDirectory: 'DIR', others });
}

/** The message and the hint after Ctrl-C. */
function interrupted({ joins }: MemberChange): [string, string] {
  const message = 'Stopped waiting, but the change continues.';
  const cancel = joins === null ? '' : ` To cancel it: dkvs member remove ${joins.name}`;
  return [message, `"dkvs member list" shows how far it is.${cancel}`];
}

function print(members: readonly ListedMember[], settings: Settings, io: Io): void {
  const rows = members.map(({ id, name, address, role }) => [`${id}`, name, address, role]);
  const lines = settings.flag('json')
    ? members.map((member) => JSON.stringify(member))
    : table([['ID', 'NAME', 'ADDRESS', 'ROLE'], ...rows], new Set([0]));
  io.stdout.write(linesText(lines));
}
