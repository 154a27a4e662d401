import type { NodeId } from '../../base/log/ids.ts';
import { decodeSlot, SLOT_NAMES } from '../../storage/state/hard-state.ts';
import type { Roster } from '../members/roster.ts';
import type { SimServer } from '../server.ts';

/**
 * Keeps damage to synced data below half of the voters, as TigerBeetle's fault atlas does. Every
 * committed entry is on a majority of the disks. So one good copy is left, the undamaged nodes are
 * a majority, and the cluster must serve again without losing anything. A node counts as damaged
 * until it has been repaired.
 */
export class DamageLimit {
  private readonly servers: readonly SimServer[];
  private readonly roster: Roster;
  private readonly damaged = new Set<NodeId>();
  private readonly anythingGoes: boolean;

  constructor(servers: readonly SimServer[], roster: Roster, anythingGoes: boolean) {
    this.servers = servers;
    this.roster = roster;
    this.anythingGoes = anythingGoes;
  }

  /** Whether this node's synced data may be damaged now. If so, it counts as damaged. */
  claim(server: SimServer): boolean {
    if (!this.anythingGoes && !this.mayDamage(server)) return false;
    this.damaged.add(server.id);
    return true;
  }

  /** Like `claim`, but for emptying a directory or replacing it with an old copy. A node can't notice
   *  that by itself, so a majority with intact directories must always be left. */
  claimForgetting(server: SimServer): boolean {
    if (!this.mayDamage(server)) return false;
    this.damaged.add(server.id);
    return true;
  }

  isDamaged(server: SimServer): boolean {
    this.releaseRepaired();
    return this.damaged.has(server.id);
  }

  undamaged(): readonly SimServer[] {
    return this.servers.filter((server) => !this.isDamaged(server));
  }

  private mayDamage(server: SimServer): boolean {
    this.releaseRepaired();
    const { damaged, roster } = this;
    if (damaged.has(server.id)) return false;
    return roster.keepsMajority((id) => id === server.id || damaged.has(id));
  }

  /**
   * Stops counting repaired nodes as damaged. A corrupt hard-state slot is repaired by the next write of
   * the hard state. A log is repaired once the checker of D3 finds nothing missing, and the node has
   * durably stopped being a suspect.
   */
  private releaseRepaired(): void {
    for (const server of this.servers) {
      if (!this.damaged.has(server.id)) continue;
      const { damage } = server;
      if (damage.hardState && server.isUp && SLOT_NAMES.every((name) => isValid(server, name))) {
        damage.hardState = false;
      }
      const isTrusted = server.raftState?.isSuspect === false && server.disk.faults === null;
      if (isTrusted && !damage.log && !damage.hardState && !damage.lost) {
        this.damaged.delete(server.id);
      }
    }
  }
}

function isValid(server: SimServer, slot: string): boolean {
  const bytes = server.disk.durableFile(slot);
  return bytes !== null && typeof decodeSlot(bytes) === 'object';
}
