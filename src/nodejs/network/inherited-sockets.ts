import { fstatSync, readFileSync } from 'node:fs';
import type { Environment } from '../settings/environment.ts';

/** systemd passes its sockets after the three standard streams. */
const FIRST_DESCRIPTOR = 3;

/** A listening socket that outlives this process. Connections wait in it until the next one starts. */
export interface InheritedSocket {
  readonly descriptor: number;
  /** Null unless it is a Unix socket. */
  readonly path: string | null;
}

/** The sockets of this service's socket unit, as sd_listen_fds(3) describes them. */
export function inheritedSockets(env: Environment): readonly InheritedSocket[] {
  // The children of a service inherit the variables, but not the sockets.
  if (env['LISTEN_PID'] !== String(process.pid)) return [];
  return Array.from({ length: Number(env['LISTEN_FDS']) }, (_, at) => {
    const descriptor = FIRST_DESCRIPTOR + at;
    return { descriptor, path: pathOf(descriptor) };
  });
}

/** Node.js can't tell the path of a socket that it hasn't created. */
function pathOf(descriptor: number): string | null {
  const row = new RegExp(`^(?:\\S+ +){6}${fstatSync(descriptor).ino} (.+)$`, 'm');
  return row.exec(readFileSync('/proc/self/net/unix', 'utf8'))?.[1] ?? null;
}
