import { execFileSync } from 'node:child_process';
import { REDIS_VERSION } from '../../../src/base/version.ts';
import { mayMiss, missingTool } from '../../tools.ts';
import { NEWEST_REDIS } from './redis-server.ts';

/**
 * Like `missingTool`, for tests that need all commands of the Redis version that DKVS announces.
 * @throws if the server is older, and DKVS_REQUIRE_TOOLS names `current-redis`
 */
export function missingCurrentRedis(): string | false {
  const missing = missingTool('redis-server');
  if (missing !== false) return missing;
  const text = execFileSync(NEWEST_REDIS, ['--version'], { encoding: 'utf8' });
  const version = /v=([\d.]+)/.exec(text)![1]!;
  const isOlder = version.localeCompare(REDIS_VERSION, 'en', { numeric: true }) < 0;
  return isOlder && mayMiss('current-redis', `Redis ${version} is older than ${REDIS_VERSION}`);
}
