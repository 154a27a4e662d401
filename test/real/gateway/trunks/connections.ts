import { readdirSync, readFileSync, readlinkSync } from 'node:fs';

const ESTABLISHED = '01';

/** The number of open TCP connections from a process to a port of this machine (Linux). */
export function connectionsTo(pid: number, port: number): number {
  const targetOf = (fd: string) => {
    try {
      return readlinkSync(`/proc/${pid}/fd/${fd}`);
    } catch {
      return 'closed meanwhile';
    }
  };
  const sockets = new Set(readdirSync(`/proc/${pid}/fd`).map(targetOf));
  return readFileSync(`/proc/${pid}/net/tcp`, 'latin1')
    .split('\n')
    .map((line) => line.trim().split(/\s+/))
    .filter(
      ([, , remote = '', state, , , , , , inode]) =>
        state === ESTABLISHED &&
        Number.parseInt(remote.slice(-4), 16) === port &&
        sockets.has(`socket:[${inode}]`),
    ).length;
}
