import { execFileSync } from 'node:child_process';
import { accessSync, constants, existsSync } from 'node:fs';
import { createServer } from 'node:net';
import { delimiter, join } from 'node:path';

/**
 * Whether a test must be skipped because a program is missing:
 *
 *     it('…', { skip: missingTool('redis-cli') }, () => …)
 *
 * @returns false if all programs are installed, else the reason to skip.
 * @throws if DKVS_REQUIRE_TOOLS names the program, so that CI notices a skipped test.
 */
export function missingTool(...names: readonly string[]): string | false {
  const missing = names.filter((name) => pathOfTool(name) === null);
  return missing.map((name) => mayMiss(name, `${name} is not installed`))[0] ?? false;
}

/** Like `missingTool`, for a file that not every system has. macOS lacks `/proc` and `/dev/full`. */
export const missingFile = (path: string): string | false =>
  !existsSync(path) && mayMiss(path, `this system has no ${path}`);

/** Like `missingTool`, for a loopback address such as `::1` or `127.0.0.2`. */
export function missingAddress(host: string): Promise<string | false> {
  return new Promise((resolve) => {
    const server = createServer();
    server.on('error', () => resolve(`this machine doesn't have the address ${host}`));
    server.listen(0, host, () => server.close(() => resolve(false)));
  });
}

/** @returns the reason to skip a test. @throws when DKVS_REQUIRE_TOOLS names the tool. */
export function mayMiss(name: string, reason: string): string {
  const required = (process.env['DKVS_REQUIRE_TOOLS'] ?? '').split(/[\s,]+/);
  if (required.includes(name)) throw new Error(`${reason}, but DKVS_REQUIRE_TOOLS names it`);
  return reason;
}

/** A Python that has redis-py. Debian's package is for Debian's Python, which may not be the first in PATH. */
export function pythonWithRedis(): string | null {
  const isUsable = (python: string) => {
    try {
      execFileSync(python, ['-c', 'import redis'], { stdio: 'ignore' });
      return true;
    } catch {
      return false;
    }
  };
  return ['python3', '/usr/bin/python3'].find(isUsable) ?? null;
}

/** The full path of a program; null if it isn't installed. */
export function pathOfTool(name: string): string | null {
  const paths = (process.env['PATH'] ?? '').split(delimiter).map((folder) => join(folder, name));
  const found = paths.find((path) => {
    try {
      accessSync(path, constants.X_OK);
      return true;
    } catch {
      return false;
    }
  });
  return found ?? null;
}
