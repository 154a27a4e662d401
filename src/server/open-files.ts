import { readFileSync } from 'node:fs';
import type { Limits } from '../base/limits.ts';
import type { Log } from '../platform/log.ts';

// How a node or a gateway stays within the system's limit of open files.

const ACCEPT_LOG_MS = 10_000;

/** Logs at most one line in ACCEPT_LOG_MS, because without free descriptors every connection fails. */
export function acceptLogger(log: Log): (error: Error) => void {
  let loggedMs = Number.NEGATIVE_INFINITY;
  return (error) => {
    if (performance.now() - loggedMs < ACCEPT_LOG_MS) return;
    loggedMs = performance.now();
    const message = `Can't accept connections: ${error.message}`;
    log({ level: 'warn', event: 'accept', message, fields: {} });
  };
}

/** How many sockets the process may open for clients; infinity if it is unknown. So clients never use
 *  the descriptors that files and peers need. (Node has raised the soft limit to the hard one.) */
export const socketsMaxOf = ({ descriptorsReserved }: Limits): number =>
  Math.max(1, descriptorLimit() - descriptorsReserved);

/** Lowers the limit of clients if the process may not open a socket for each. */
export function withDescriptors(limits: Limits, log: Log): Limits {
  const descriptors = descriptorLimit();
  const room = socketsMaxOf(limits);
  if (limits.clientsMax <= room) return limits;
  log({
    level: 'warn',
    event: 'max-clients',
    message:
      `Accepts at most ${room} clients, not ${limits.clientsMax}, because this process may only open ` +
      `${descriptors} files. Raise that limit (ulimit -n), or lower --max-clients`,
    fields: { clients: room, descriptors },
  });
  return { ...limits, clientsMax: room };
}

/** The number of files that this process may open; infinity if it is unknown. */
function descriptorLimit(): number {
  try {
    const limits = readFileSync('/proc/self/limits', 'latin1');
    return Number(/^Max open files\s+(\d+)/m.exec(limits)?.[1] ?? Number.POSITIVE_INFINITY);
  } catch {
    return Number.POSITIVE_INFINITY;
  }
}
