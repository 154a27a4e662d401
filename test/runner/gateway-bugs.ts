import { existsSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { BUG_FILE_VARIABLE } from '../../src/server/gateway/gateway-bugs.ts';

/*
 * A real gateway survives an exception: it closes one client, which a test may not even notice. So every
 * gateway that this process opens or starts, however indirectly, reports its exceptions in one file.
 * Gateways in a simulated world just throw them.
 */

const FILE = join(tmpdir(), `gateway-bugs-${process.pid}`);

export function watchGateways(): void {
  process.env[BUG_FILE_VARIABLE] = FILE;
}

/**
 * The exceptions since the last call.
 * @returns a sentence whose subject is a test; null if there were none
 */
export function takeGatewayBugs(): string | null {
  if (!existsSync(FILE)) return null;
  const stacks = new Set(readFileSync(FILE, 'utf8').trim().split('\n\n'));
  rmSync(FILE);
  return `caused an exception in a gateway:\n${[...stacks].join('\n')}`;
}
