import type { Member } from '../../../src/raft/configuration.ts';
import { members } from '../../replica/peer-world.ts';

/** Members on this machine. */
export function membersAt(ports: readonly number[]): Member[] {
  return members(ports.length).map((member, i) => ({
    ...member,
    host: '127.0.0.1',
    peerPort: ports[i]!,
  }));
}
