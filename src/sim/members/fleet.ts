import { EntryType } from '../../base/log/entry.ts';
import {
  decodeFeatureLevel,
  type FeatureLevel,
  FIRST_FEATURE_LEVEL,
  OLDEST_LIVE_LEVEL,
} from '../../base/log/feature-level.ts';
import { index as indexOf, type NodeId, nodeId } from '../../base/log/ids.ts';
import type { Address } from '../../platform/network.ts';
import { type Configuration, decodeConfiguration, type Member } from '../../raft/configuration.ts';
import type { TraceEvent } from '../../raft/trace.ts';
import type { Coverage } from '../coverage.ts';
import type { DamageLimit } from '../faults/damage-limit.ts';
import { Observer, type SimNode } from '../observer.ts';
import type { SimServer } from '../server.ts';
import type { Roster } from './roster.ts';

/** The parts of the simulated world that the fleet of machines needs. */
export interface FleetWorld {
  readonly coverage: Coverage;
  readonly roster: Roster;
  readonly damageLimit: DamageLimit;
  readonly servers: readonly SimServer[];
  /** Creates the machine of a member that some log names for the first time. It doesn't run yet. */
  addServer(member: Member): void;
  /** The address at which clients find each server. */
  readonly addresses: Address[];
  readonly leader: SimServer | null;
  restartLater(server: SimServer): void;
}

/** The machines of a cluster whose members change. Each member id has a machine of its own, even if a new
 *  machine has the name and address of an old one. */
export class Fleet extends Observer {
  private readonly world: FleetWorld;
  private names: number;
  /** The highest feature level in any log so far. It is kept here, as all nodes may be down when a
   *  machine joins. */
  private clusterLevel: FeatureLevel = FIRST_FEATURE_LEVEL;
  /** Whether a member is being moved to another address. */
  isMoving = false;
  /** The machines on which an operator works. */
  private readonly occupied = new Set<SimServer>();

  constructor(world: FleetWorld) {
    super();
    this.world = world;
    this.names = world.servers.length;
  }

  get roster(): Roster {
    return this.world.roster;
  }

  get servers(): readonly SimServer[] {
    return this.world.servers;
  }

  /** The members according to the last committed configuration. */
  get members(): readonly SimServer[] {
    return this.servers.filter(({ id }) => this.roster.has(id));
  }

  /** Whether the cluster has had a leader. Until then, operators leave its members alone. */
  get canChange(): boolean {
    return this.clusterLevel >= OLDEST_LIVE_LEVEL;
  }

  /** Reserves a machine for one operator. Returns false if another operator is working on it. */
  occupy(server: SimServer): boolean {
    const isFree = !this.occupied.has(server);
    this.occupied.add(server);
    return isFree;
  }

  leave(server: SimServer): void {
    this.occupied.delete(server);
  }

  newName(): string {
    return `n${++this.names}`;
  }

  count(what: string): void {
    this.world.coverage.count(what);
  }

  override traced(node: SimNode, event: TraceEvent): void {
    if (event.kind === 'append') this.appended(node, event.from, event.to);
    else if (event.kind === 'commit') this.committed(node, event.commitIndex);
  }

  private appended(node: SimNode, from: number, to: number): void {
    const { log } = node.raftState!;
    for (let index = from; index <= to; index++) {
      const { payload, term, type } = log.entryAt(indexOf(index));
      if (type === EntryType.FeatureLevel) {
        this.clusterLevel = Math.max(this.clusterLevel, decodeFeatureLevel(payload)!);
      }
      if (type !== EntryType.Configuration) continue;
      const { members } = this.roster.appended(index, term, payload);
      for (const member of members) {
        if (member.id > this.servers.length) this.world.addServer(member);
      }
    }
  }

  private committed(node: SimNode, commitIndex: number): void {
    const { roster } = this;
    const before = roster.membership;
    const { log } = node.raftState!;
    roster.committedUpTo(commitIndex, (index, term) => log.matches(indexOf(index), term as never));
    const now = roster.membership;
    if (now === before) return;
    if (now.outgoing.length > 0) this.count('voters changed by joint consensus');
    if (now.voters.some((id) => before.learners.includes(id))) this.count('learner got a vote');
    if (now.outgoing.includes(node.id) && !now.voters.includes(node.id)) {
      this.count('leader removed');
    }
  }

  /** A new machine starts as this member, with an empty directory. */
  join(id: NodeId, configuration: Uint8Array): void {
    const server = this.servers[id - 1]!;
    const { members } = decodeConfiguration(configuration) as Configuration;
    this.setMember(server, members.find((member) => member.id === id)!);
    server.joins(configuration, this.clusterLevel);
    this.world.restartLater(server);
  }

  /** Whether the leader has received a message from this member. */
  hasHeard({ id }: SimServer): boolean {
    const leader = this.servers.find(({ raftState }) => raftState?.role === 'leader');
    return (leader?.raftState?.progressOf(id)?.matchIndex ?? 0) > 0;
  }

  /** Whether the damage limit allows this machine to be lost with its disk. If so, it counts as lost. */
  mayDestroy(server: SimServer): boolean {
    return this.world.damageLimit.claimForgetting(server);
  }

  /** Whether the member may be removed. If so, it counts as leaving from now on. */
  mayRemove(server: SimServer): boolean {
    const { damageLimit, roster } = this.world;
    // A member that is about to start with an old copy of its directory must stay, so that others detect
    // it.
    if (server.damage.lost && !server.abandoned && !server.isUp) return false;
    const isLost = (id: NodeId) => damageLimit.isDamaged(this.servers[id - 1]!);
    if (!roster.mayLose(server.id, isLost)) return false;
    roster.removing(server.id);
    return true;
  }

  /** Restarts a machine with another address. */
  move(server: SimServer, host: string): void {
    if (server.isUp) server.kill();
    this.setMember(server, { ...server.member, host });
    this.world.restartLater(server);
  }

  private setMember(server: SimServer, member: Member): void {
    server.member = member;
    this.world.addresses[member.id - 1] = { host: member.host, port: member.port };
  }
}

export const idOf = (value: number | bigint): NodeId => nodeId(Number(value));
