import { bytesText } from '../base/texts.ts';
import { timeText } from './cluster-time.ts';
import { lateCommitsText } from './late-commits.ts';
import type {
  CertificateStatus,
  ErrorStorm,
  HealthStatus,
  MemoryStatus,
  Problem,
} from './status.ts';

/*
 * The one list of what can be wrong with a node. STATUS, `dkvs status`, the log, the metrics and the live
 * page all show `problemsOf`. To add a problem, add its fact to `HealthStatus`, a row here, and a row to
 * the table in docs/operating/monitoring.md.
 */

const MIB = 2 ** 20;
/** A disk or a memory is low when the data can grow only by this fraction of its size. */
export const LOW_SHARE = 0.25;
/** A node warns if other processes leave less memory than this, however small its data is. */
const AVAILABLE_BYTES_MIN = 64 * MIB;
/** A single snapshot may fail after a large delete. This many in a row are a problem. */
const FAILED_SNAPSHOTS_MIN = 3;
/** With a heap of this size, a node survives every command. The data itself is outside the heap. */
export const HEAP_MIB = 256;

/** The facts of a node. An absent one causes no problem. */
type Facts = Partial<HealthStatus> & Pick<HealthStatus, 'name'>;

interface Row {
  readonly severity: Problem['severity'];
  /** Whether the log reports the start of the problem with an event of its own. */
  readonly hasEvent: boolean;
  /** What is wrong, and what to do; a falsy value if the node doesn't have the problem. */
  readonly find: (
    status: Facts,
  ) => readonly [message: string, advice: string] | false | null | undefined;
}

const error = (find: Row['find']): Row => ({ severity: 'error', hasEvent: false, find });
const warning = (find: Row['find']): Row => ({ severity: 'warning', hasEvent: false, find });
const withEvent = (row: Row): Row => ({ ...row, hasEvent: true });

const renewal = ({ issuedByDkvs }: CertificateStatus): string =>
  issuedByDkvs
    ? 'Renew it with "dkvs certificates", as docs/operating/security.md describes.'
    : 'Renew it with your certificate authority, and replace the file. The node loads it without a restart.';

/** Why a certificate for servers only is not enough, for the problem and for the log. */
export const SERVER_ONLY = {
  what: "permits no clientAuth, so members with --tls-client-auth refuse this node's connections",
  remedy:
    'Get one that permits serverAuth and clientAuth, or start all nodes without --tls-client-auth',
} as const;

/** The problems by their codes, the most urgent first. A released code never changes. */
export const PROBLEMS: Readonly<Record<string, Row>> = {
  'files-missing': error(
    ({ name, missingFile }) =>
      typeof missingFile === 'string' && [
        `${missingFile} is no longer in the data directory of ${name}: it was deleted, moved, replaced or truncated. So the node acknowledges nothing.`,
        'If the file or its directory was only renamed or moved within its disk, put it back, and restart the node: that is enough. ' +
          'A copy may lack the last writes, so otherwise replace the member, ' +
          'or follow docs/operating/recovery.md if a majority is affected. Never restart a majority with empty directories.',
      ],
  ),
  'other-data': withEvent(
    error(
      ({ name, differing }) =>
        differing?.includes(name) && [
          `The data of ${name} differs from that of other members.`,
          'Start the missing members. The wrong node then stops, and its next start corrects it.',
        ],
    ),
  ),
  suspect: withEvent(
    error(
      ({ name, suspect }) =>
        suspect && [
          `The log of ${name} was corrupt, so it has no vote until the leader has repaired it.`,
          'Wait for the repair, then check the disk: the log of the node names the file.',
        ],
    ),
  ),
  'disk-full': withEvent(
    error(
      ({ name, storage }) =>
        storage === 'full' && [
          `The disk of ${name} is full, so it can neither lead nor confirm writes.`,
          'Free some space on the disk of its data directory. It continues by itself.',
        ],
    ),
  ),
  'memory-full': error(
    ({ name, memory }) =>
      memory?.growthBytes === 0 && [
        `The memory of ${name} is full: ${dataUsage(memory)}. Commands that add data can fail with OOM.`,
        'Delete keys, or give the node more memory.',
      ],
  ),
  'maxmemory-reached': error(
    (status) =>
      isAboveMaxmemory(status) && [
        `The data of ${status.name} exceeds maxmemory (${bytesText(status.dataBytesMax!)}). Commands that add data fail with OOM.`,
        'Delete keys, or raise the limit with "dkvs config set maxmemory".',
      ],
  ),
  'disk-stalled': withEvent(
    error(
      ({ name, diskSpeed, recentFsyncMs }) =>
        diskSpeed === 'stalled' && [
          `Stalled fsync on ${name} (${recentFsyncMs} ms). Such a node can't vote or lead.`,
          'If the disk is always this slow, raise --election-timeout to the time of one fsync.',
        ],
    ),
  ),
  'snapshot-not-stored': withEvent(
    error(
      ({ name, snapshotError }) =>
        typeof snapshotError === 'string' && [
          `${name} can't store the snapshot that it needs: ${snapshotError}.`,
          'If its disk is full, free some space.',
        ],
    ),
  ),
  'commits-late': withEvent(
    error(
      ({ name, lateCommits }) =>
        lateCommits && [
          `${lateCommitsText(name, lateCommits)}.`,
          lateCommits.cause === 'links'
            ? `Write less, or replace ${name} as the leader with 'dkvs transfer'.`
            : 'Check these members and their network, or write less.',
        ],
    ),
  ),
  'time-ahead': withEvent(
    error(({ time }) => time?.condition === 'ahead' && split(timeText(time))),
  ),
  'certificate-expired': withEvent(
    error(
      ({ name, certificate }) =>
        certificate &&
        certificate.daysLeft < 0 && [
          `The certificate of ${name} in ${certificate.file} has expired (${certificate.expires}), so new connections fail.`,
          renewal(certificate),
        ],
    ),
  ),
  'certificate-unusable': withEvent(
    error(
      ({ name, certificate }) =>
        typeof certificate?.error === 'string' && [
          `${name} can't use its TLS files as they are now: ${certificate.error}.`,
          'It runs with the ones that it has loaded before. Correct the files and their owner before its next start.',
        ],
    ),
  ),
  // Only a warning, because a cluster of one node works with such a certificate.
  'certificate-server-only': withEvent(
    warning(
      ({ name, certificate }) =>
        certificate?.lacksClientAuth && [
          `The certificate of ${name} ${SERVER_ONLY.what}.`,
          `${SERVER_ONLY.remedy}.`,
        ],
    ),
  ),
  'secret-unusable': warning(
    ({ name, secretError }) =>
      typeof secretError === 'string' && [
        `${name} would refuse to start with its files as they are now: ${secretError}.`,
        'It runs with the secrets that it has read before. Correct the file and its owner before its next start.',
      ],
  ),
  'secret-changed': warning(
    ({ name, changedSecretFile }) =>
      typeof changedSecretFile === 'string' && [
        `${changedSecretFile} no longer has the peer secret that ${name} runs with, so a restart would cut it off from members with that secret.`,
        'Put the secret back. To change it, restart with the previous one in --old-peer-secret-file, as docs/operating/security.md describes.',
      ],
  ),
  'loopback-only': warning(
    ({ name, loopbackName }) =>
      typeof loopbackName === 'string' && [
        `${name} listens only on loopback, because ${loopbackName} resolves to that on its machine, so the other members can't reach it.`,
        `Start it with --listen and an address that they reach, or correct ${loopbackName} in /etc/hosts.`,
      ],
  ),
  'time-unsettled': withEvent(
    warning(({ time }) => time?.condition === 'unsettled' && split(timeText(time))),
  ),
  'disk-low': withEvent(
    warning(
      ({ name, storage, growthBytes, dataBytes }) =>
        storage !== 'full' &&
        isLow(growthBytes, dataBytes) && [
          `The disk of ${name} is almost full: the data can grow by ${megabytes(growthBytes!)} more.`,
          'Free some space, or delete keys.',
        ],
    ),
  ),
  'memory-low': warning(
    ({ name, memory, dataBytes }) =>
      memory &&
      memory.growthBytes > 0 &&
      isLow(memory.growthBytes, dataBytes) && [
        `The memory of ${name} is almost full: ${dataUsage(memory)}, and can grow by ${megabytes(memory.growthBytes)} more at most.`,
        'Give the node more memory, or delete keys.',
      ],
  ),
  'memory-fragmented': warning(
    ({ name, memory }) =>
      memory?.fragmented && [
        `The process of ${name} has almost reached its limit of ${megabytes(memory.limitBytes)}, so its data may take only ${megabytes(memory.dataLimitBytes)}.`,
        'Restart the node. If this happens again, give it more memory, or use jemalloc.',
      ],
  ),
  'snapshots-failing': warning(
    ({ name, failedSnapshots = 0 }) =>
      failedSnapshots >= FAILED_SNAPSHOTS_MIN && [
        `The snapshots of ${name} keep failing, so its log can't shrink, and backups wait.`,
        'The log of the node says why. Check its disk, or give it more memory.',
      ],
  ),
  'memory-taken': warning(
    ({ name, memory, dataBytes }) =>
      memory &&
      isTaken(memory, dataBytes) && [
        `Only ${megabytes(memory.availableBytes!)} are left in the container or machine of ${name}, although ${usage(memory)}.`,
        'Stop other programs there, or set --memory-limit to what they leave.',
      ],
  ),
  'certificate-expiring': withEvent(
    warning(
      ({ name, certificate }) =>
        certificate &&
        certificate.daysLeft >= 0 &&
        certificate.expiring && [
          `The certificate of ${name} in ${certificate.file} expires on ${certificate.expires}.`,
          renewal(certificate),
        ],
    ),
  ),
  'heap-small': withEvent(
    warning(
      ({ name, heapBytesMax }) =>
        (heapBytesMax ?? Number.POSITIVE_INFINITY) < HEAP_MIB * MIB && [
          `The JavaScript heap of ${name} is limited to ${megabytes(heapBytesMax!)}, so a large command can end it.`,
          `Give it ${2 * HEAP_MIB} MB of memory besides its data, or set NODE_OPTIONS=--max-old-space-size=${HEAP_MIB}.`,
        ],
    ),
  ),
  'disk-slow': withEvent(
    warning(
      ({ name, diskSpeed, recentFsyncMs }) =>
        diskSpeed === 'slow' && [
          `Slow fsync on ${name} (${recentFsyncMs} ms). Writes and elections wait for the disks.`,
          'Use a faster disk, or find out what else uses it.',
        ],
    ),
  ),
  'wrong-passwords': warning(
    ({ name, wrongPasswords: storm }) =>
      storm && [
        `${name} has refused ${storm.count} logins in the last minute, most of them from ${programIn(storm)}.`,
        'Correct the password of that program, or turn its user on. "dkvs acl log" lists the attempts.',
      ],
  ),
  'error-storm': warning(
    ({ name, errorStorm: storm }) =>
      storm && [
        `Clients of ${name} have got ${storm.count} errors in the last minute, above all ${storm.code} at ${programIn(storm)}.`,
        '"dkvs top" shows the errors by program and command. "dkvs acl log" shows an administrator the missing permissions.',
      ],
  ),
};

const programIn = ({ address, client, user }: ErrorStorm): string =>
  `${address} (${user === null ? 'an unknown user' : `user ${user}`}${client === null ? '' : `, client ${client}`})`;

const ROWS = Object.entries(PROBLEMS);

/** The problems of a node, the most urgent first. */
export function problemsOf(status: Facts): readonly Problem[] {
  const problems: Problem[] = [];
  for (const [code, { severity, find }] of ROWS) {
    const found = find(status);
    if (found) problems.push({ code, severity, message: found[0], advice: found[1] });
  }
  return problems;
}

/** A problem in two or three words, such as `disk full`. */
export const problemLabel = ({ code }: Problem): string => code.replaceAll('-', ' ');

export const problemText = ({ message, advice }: Problem): string => `${message} ${advice}`;

type Sizes = Pick<Facts, 'dataBytes' | 'dataBytesMax' | 'memory'>;

const isAboveMaxmemory = ({ dataBytes = 0, dataBytesMax = 0 }: Sizes): boolean =>
  dataBytesMax > 0 && dataBytes > dataBytesMax;

/** Whether writes that add data get OOM, because of `maxmemory` or the memory of this node. */
export const refusesWrites = (sizes: Sizes): boolean =>
  isAboveMaxmemory(sizes) || sizes.memory?.growthBytes === 0;

function isLow(growthBytes: number | null | undefined, dataBytes = 0): boolean {
  return (
    typeof growthBytes === 'number' && (growthBytes === 0 || growthBytes < LOW_SHARE * dataBytes)
  );
}

/** Whether the memory is low only because other processes use it, or the given limit is too high. */
function isTaken({ availableBytes, growthBytes }: MemoryStatus, dataBytes = 0): boolean {
  return (
    availableBytes !== null &&
    availableBytes < Math.min(growthBytes, Math.max(LOW_SHARE * dataBytes, AVAILABLE_BYTES_MIN))
  );
}

const usage = ({ usedBytes, limitBytes }: MemoryStatus): string =>
  `it uses ${megabytes(usedBytes)} of ${megabytes(limitBytes)}`;

const dataUsage = ({ dataLimitBytes, dataUsedBytes, limitBytes }: MemoryStatus): string =>
  `with a limit of ${megabytes(limitBytes)}, its data takes ${megabytes(dataUsedBytes)} of ${megabytes(dataLimitBytes)}`;

const megabytes = (bytes: number): string => `${Math.floor(bytes / MIB)} MB`;

/** Splits a text after its first sentence. */
function split(text: string): readonly [string, string] {
  const end = text.indexOf('. ') + 1;
  return [text.slice(0, end), `${text.slice(end + 1)}.`];
}
