import { relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { STAGES } from '../runner/stages.ts';
import { PLAIN, type Profile, production } from './profile.ts';

const TESTS = fileURLToPath(new URL('..', import.meta.url));

/**
 * The tests whose clusters have the production profile, as beginnings of paths below test/. TLS, logins
 * and the memory limit all change what a node does under load and in a fault.
 */
export const IN_PRODUCTION: readonly string[] = [
  // Time, busy nodes, largest commands and slow links.
  ...STAGES['timing']!.paths,
  'real/server/large-pipelines',
  'real/strace/slow-disks',
  // Failovers.
  'real/redis/failover/',
  'real/replica/kills',
  'real/replica/partition',
  'real/service/',
  // Memory.
  // `memory-reuse` stays plain: it is about the allocator, and the longest test of a release.
  'real/health/memory.',
  'real/health/memory-clients',
  'real/health/memory-loads',
  'real/health/memory-replay',
  'real/health/memory-work',
  'real/server/client-heap',
  // Gateways.
  'real/gateway/',
  // What operators see of the load.
  'real/load/',
  // The upgrade in the gate.
  'real/upgrades/last-release',
];

/** The tests that can't have the profile, even with DKVS_TEST_PROFILE. */
export const NEVER_IN_PRODUCTION: readonly string[] = [
  // They set up their own certificates, secrets or users.
  'real/cli/login',
  'real/cli/secrets',
  'real/health/advice',
  'real/health/certificates',
  'real/health/secrets',
  'real/page/http-permissions',
  'real/redis/sentinel/port-tls',
  'real/replica/peer-secret',
  'real/server/administrator',
  'real/server/tls',
  // They run the manual's examples as they are, which have no TLS and no login.
  'real/backup/undo',
  'real/basic/readme',
  'real/matrix/',
  'real/redis/job-queue-page',
  'real/redis/migrating',
  'real/redis/sentinel/frameworks',
  'real/redis/sentinel/job-queues',
  'real/redis/sharding',
  'real/server/changes',
  // It compares a port without a login with that of a real Sentinel.
  'real/redis/sentinel/comparison',
  // They read the nodes' messages in the output of strace.
  'real/storage/disk',
  'real/strace/strace',
  // They run `dkvs` and the library without a login.
  'real/upgrades/upgrade',
];

/** With the value `production`, the clusters of all other tests have that profile too. */
const EVERYWHERE = process.env['DKVS_TEST_PROFILE'];
if (EVERYWHERE !== undefined && EVERYWHERE !== 'production')
  throw new Error('DKVS_TEST_PROFILE can only be production');

/** The profile for the test file that runs now, which the runner puts into `process.argv`. */
export function defaultProfile(): Profile {
  const file = relative(TESTS, process.argv[1]!);
  const isIn = (paths: readonly string[]) => paths.some((path) => file.startsWith(path));
  const isAsked = EVERYWHERE !== undefined && !isIn(NEVER_IN_PRODUCTION);
  return isAsked || isIn(IN_PRODUCTION) ? production() : PLAIN;
}
