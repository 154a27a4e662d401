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
  'real/health/memory',
  'real/server/client-heap',
  // Gateways.
  'real/gateway/',
];

/** With the value `production`, the clusters of all other tests have that profile too. */
const EVERYWHERE = process.env['DKVS_TEST_PROFILE'];
if (EVERYWHERE !== undefined && EVERYWHERE !== 'production')
  throw new Error('DKVS_TEST_PROFILE can only be production');

/** @param file a test file, below test/ */
export const isInProduction = (file: string): boolean =>
  IN_PRODUCTION.some((path) => file.startsWith(path));

/** The profile for the test file that runs now, which the runner puts into `process.argv`. */
export function defaultProfile(): Profile {
  const file = relative(TESTS, process.argv[1]!);
  return EVERYWHERE !== undefined || isInProduction(file) ? production() : PLAIN;
}
