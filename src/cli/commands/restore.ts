import { join } from 'node:path';
import { entryText } from '../../backup/replay/point.ts';
import type { RestoreChoices, RestoreInput } from '../../backup/restore/identity.ts';
import {
  prepareRestore,
  type RestoredMember,
  restoreMembers,
  writing,
} from '../../backup/restore/restore.ts';
import { hex } from '../../base/bytes/bytes.ts';
import { counted } from '../../base/texts.ts';
import { isLoopback } from '../../client/address.ts';
import { ExitCode, usageError } from '../../nodejs/exit.ts';
import { installNodeNative } from '../../nodejs/native.ts';
import { shellWord } from '../../nodejs/quoting.ts';
import { type OptionSpec, option } from '../../nodejs/settings/options.ts';
import type { Settings } from '../../nodejs/settings/settings.ts';
import { certificateFiles, secretFiles } from '../../nodejs/tls/local-certificates.ts';
import { numberedMembers, parseMembers } from '../../server/settings/member-addresses.ts';
import type { CliCommand } from '../command.ts';
import { jsonOption } from '../output/reply-format.ts';
import { newPasswordOption, passwordHasher, usersWarning } from '../restore/administrator.ts';
import { checkHasNoMembers, checkIsFree, NewDirectories } from '../restore/new-directories.ts';
import { occasionOf, occasionOptions } from '../restore/occasion.ts';
import { resetClockOption, resetTimeOf, timeWarning } from '../restore/reset-clock.ts';
import { withRestoreInput } from '../restore/restore-input.ts';
import { QUIET } from '../sources/monitor.ts';
import { selectionOptions } from '../sources/point-options.ts';
import { clusterMembers, clusterOptions } from './cluster.ts';
import { corruptError } from './snapshot.ts';

/** The directory for certificates and the peer secret in the commands that a restore prints. */
const SECRETS = 'dkvs-secrets';

const localOption = (name: string, summary: string): OptionSpec => {
  return { ...clusterOptions.find((option) => option.name === name)!, summary };
};

export const command: CliCommand = {
  name: 'restore',
  group: 'cluster',
  summary: 'Creates the data directories of a new cluster from a backup or an archive.',
  usage:
    'SOURCE… --data DIR [--until POINT] [--skip INDEX] [--name NAME --cluster MEMBERS --token TIME]',
  description: [
    'A SOURCE is a backup, an archive, or the data directory of a stopped member. Several are joined, and',
    'restored up to their end or --until. A backup may be a gzip file, a pipe, or - for standard input.',
    'With --name and --cluster, the command creates the data directory of one member. Run it on every',
    'host with the same backup, --cluster and --token, then start each node with the same --name,',
    "--cluster and --data. Restore all members: an empty one can't join them.",
    'Without --name and --cluster, it creates the directories of a local cluster for dkvs cluster --data.',
    "The result is a new cluster with its own id, so members of the old cluster can't join it. Its new",
    'revisions, and so its fencing tokens, are higher than all of the old cluster and of earlier',
    'restores. The order of SCAN continues from the backup. The whole backup is verified before anything',
    'is written, and a directory that contains files is never changed.',
    'Users and passwords are those of the restored moment. --admin-password-file lets you in again.',
    '--reset-clock is for a cluster whose time is in the future. If each host restores its own member,',
    'give all the same current time, as in --reset-clock=2027-01-31T10:15:00Z.',
  ],
  examples: [
    'dkvs restore monday.backup --data ./restored && dkvs cluster --data ./restored',
    'dkvs restore ./archive --until "2026-12-27 10:15" --data ./restored',
    'zstd -dc monday.backup.zst | dkvs restore - --data ./restored',
    'dkvs restore monday.backup --name n1 --data /var/lib/dkvs --token 2027-01-31T10:15:00Z \\',
    '  --cluster n1=10.0.0.1:7001,n2=10.0.0.2:7001,n3=10.0.0.3:7001',
  ],
  options: [
    option('data DIR', 'the directory to create'),
    ...selectionOptions,
    option('name NAME', 'the member to restore'),
    option('cluster NAME=HOST:PORT,…', 'all members of the new cluster, as for serve'),
    localOption('nodes', 'size of a local cluster'),
    localOption('port', 'port of the first node of a local cluster'),
    ...occasionOptions,
    newPasswordOption,
    resetClockOption,
    jsonOption,
  ],
  async run({ settings, positionals }, io) {
    const usage = 'usage: dkvs restore FILE --data DIR';
    const [file] = positionals;
    if (file === undefined)
      throw usageError('name one backup, an archive or data directories', usage);
    const plan = planOf(settings);
    for (const { directory } of plan.restored) checkIsFree(directory);
    if (plan.isLocal) checkHasNoMembers(settings.text('data'));
    installNodeNative();
    const restore = await withRestoreInput(positionals, settings, io, (input) =>
      restoreAll(input, plan),
    );
    const { backup, cluster, isReplayed } = restore;
    const { index, term } = backup.snapshot;
    const { revision, count: keys } = backup.state;
    const { revision: continuesFrom } = cluster;
    const clusterId = hex(cluster.clusterId);
    const warnings = [timeWarning(backup.state.clockMs, plan.resetMs), usersWarning(restore)];
    for (const warning of warnings) if (warning !== null) io.stderr.write(`warning: ${warning}\n`);
    if (settings.flag('json')) {
      const directories = plan.restored.map(({ member, directory }) => {
        return { name: member.name, directory };
      });
      const facts = { file, clusterId, index, term, keys, revision, continuesFrom, directories };
      io.stdout.write(`${JSON.stringify(facts)}\n`);
      return ExitCode.Ok;
    }
    const names = plan.restored.map(({ member }) => member.name).join(', ');
    const hasOtherHosts = plan.restored.length < plan.members.length;
    const forOthers = hasOtherHosts ? `; use --until ${index} on every host` : '';
    const point = `  this is the data after ${entryText(index, backup.state.clockMs)}${forOthers}\n`;
    io.stdout.write(
      `restored ${names} of the new cluster ${clusterId}: ${counted(keys, 'key')}, revision ${revision}\n` +
        (isReplayed ? point : '') +
        `  new revisions are above ${continuesFrom}\n` +
        (plan.timeMs === null ? `  if you restore again, add --above ${continuesFrom}\n` : '') +
        `  ${nextStep(plan, settings)}\n`,
    );
    return ExitCode.Ok;
  },
};

/** Creates the data directories of all members in the plan, or of none. */
async function restoreAll(source: RestoreInput, plan: RestorePlan) {
  const directories = new NewDirectories();
  try {
    const restore = await prepareRestore(source, plan, QUIET);
    const opened: RestoredMember[] = [];
    for (const { directory, member } of plan.restored) {
      opened.push({
        directory,
        member,
        disk: await writing(directory, () => directories.open(directory)),
      });
    }
    await restoreMembers(restore, opened, QUIET);
    directories.keep();
    return { ...restore, isReplayed: source.content !== null };
  } catch (error) {
    throw corruptError(source.input.name, error);
  } finally {
    directories.close();
  }
}

interface RestorePlan extends RestoreChoices {
  readonly isLocal: boolean;
  readonly restored: readonly Omit<RestoredMember, 'disk'>[];
}

function planOf(settings: Settings): RestorePlan {
  const data = settings.text('data');
  const hashPassword = passwordHasher(settings);
  if (!settings.has('cluster')) {
    if (settings.has('name')) throw usageError('--name needs --cluster');
    const members = numberedMembers(clusterMembers(settings));
    const restored = members.map((member) => ({ member, directory: join(data, member.name) }));
    const resetMs = resetTimeOf(settings, false);
    return {
      isLocal: true,
      members,
      ...occasionOf(settings, false),
      resetMs,
      hashPassword,
      restored,
    };
  }
  const members = numberedMembers(parseMembers(settings.text('cluster')));
  const member = members.find(({ name }) => name === settings.text('name'));
  if (member === undefined) {
    const names = members.map(({ name }) => name).join(', ');
    throw usageError(
      `no member of --cluster is named ${settings.text('name')}`,
      `choose one of ${names}`,
    );
  }
  const resetMs = resetTimeOf(settings, members.length > 1);
  return {
    isLocal: false,
    members,
    ...occasionOf(settings, members.length > 1),
    resetMs,
    hashPassword,
    restored: [{ member, directory: data }],
  };
}

function nextStep({ isLocal, members, restored }: RestorePlan, settings: Settings): string {
  const data = shellWord(settings.text('data'));
  if (isLocal) {
    const [first] = members;
    const nodes = members.length === 3 ? '' : ` --nodes ${members.length}`;
    const port = first!.port === 7001 ? '' : ` --port ${first!.port}`;
    return `start them: dkvs cluster --data ${data}${nodes}${port}`;
  }
  const { host, name } = restored[0]!.member;
  const others = members.filter((member) => member.name !== name).map((member) => member.name);
  const first = others.length === 0 ? '' : `restore ${others.join(', ')} too, then `;
  const serve = `dkvs serve --name ${name} --cluster ${shellWord(settings.text('cluster'))} --data ${data}`;
  if (isLoopback(host)) {
    const flags =
      'Add the flags or the --config with its TLS and peer secret, or --tls=off to do without.';
    return `${first}start it: ${serve}\n  ${flags}`;
  }
  const { authority, node } = certificateFiles(SECRETS);
  const hosts = shellWord([...new Set(members.map((member) => member.host))].join(','));
  return [
    `${first}start it with the peer secret and the certificates of the old cluster. Or create`,
    `new ones on one machine, and copy ${SECRETS} to the others, without ca-key.pem:`,
    `  dkvs certificates ${SECRETS} --hosts ${hosts}`,
    `  ${serve} --peer-secret-file ${secretFiles(SECRETS).peerSecret} --tls-ca ${authority.cert} ` +
      `--tls-cert ${node.cert} --tls-key ${node.key}`,
    'The users are those of the backup. On a network that you trust, --insecure replaces these files.',
  ].join('\n  ');
}
