import { readdirSync, readFileSync, readlinkSync } from 'node:fs';

const ESTABLISHED = '01';

/** The local ports of the open TCP connections from a process to a port of this machine (Linux). */
export function localPortsTo(pid: number, port: number): readonly number[] {
  const targetOf = (fd: string) => {
    try {
      return readlinkSync(`/proc/${pid}/fd/${fd}`);
    } catch {
      return 'closed meanwhile';
    }
  };
  const portOf = (address = '') => Number.parseInt(address.slice(-4), 16);
  const sockets = new Set(readdirSync(`/proc/${pid}/fd`).map(targetOf));
  return readFileSync(`/proc/${pid}/net/tcp`, 'latin1')
    .split('\n')
    .map((line) => line.trim().split(/\s+/))
    .filter(
      ([, , remote, state, , , , , , inode]) =>
        state === ESTABLISHED && portOf(remote) === port && sockets.has(`socket:[${inode}]`),
    )
    .map(([, local]) => portOf(local));
}

export const connectionsTo = (pid: number, port: number): number => localPortsTo(pid, port).length;
