import { ByteReader, ByteWriter } from '../base/bytes/bytes.ts';
import { CLUSTER_ID_BYTES } from '../base/log/cluster-id.ts';
import { NOBODY, type NodeId, nodeId } from '../base/log/ids.ts';

/** One member of the cluster: `name=host:port[@peerport]` on the command line. */
export interface Member {
  /** The first members are numbered from 1 in the order of their names' bytes, later ones in the order in
   *  which they were added. No id is used again. */
  readonly id: NodeId;
  readonly name: string;
  readonly host: string;
  /** The port on which the member accepts clients. */
  readonly port: number;
  /** The port on which the member accepts the other members. */
  readonly peerPort: number;
}

/** Where clients and peers reach a member. */
export type NodeAddress = Pick<Member, 'host' | 'port' | 'peerPort'>;

/**
 * The members of the cluster. Entry 1 of the log contains the first configuration. The latest one in
 * the log applies (§6). The optional fields are absent if all members vote and none was ever removed, as
 * in the first release.
 */
export interface Configuration {
  /** Identifies the cluster: 16 random bytes, chosen by its first leader. They never change. */
  readonly clusterId: Uint8Array;
  /** All voters and learners, sorted by id. */
  readonly members: readonly Member[];
  readonly voters?: readonly NodeId[];
  /** The voters before the membership change that is in progress. */
  readonly outgoing?: readonly NodeId[];
  /** The highest id that a member ever had. */
  readonly lastId?: NodeId;
  /** Maps a learner to the voter that it replaces once it has caught up. */
  readonly replacements?: ReadonlyMap<NodeId, NodeId>;
}

const FIRST_VERSION = 1;
const VERSION_WITH_ROLES = 2;
export const VOTERS_MAX = 7;
/** The most members that a configuration may have, including learners and outgoing voters. */
export const MEMBERS_MAX = 2 * VOTERS_MAX;
const VOTER = 1;
const OUTGOING = 2;

/*
 * version u8 · clusterId, 16 bytes · count u8 · members, each
 *   id u32 · name · host · port u16 · peerPort u16
 *   version 2 goes on: roles u8 (1: voter, 2: outgoing) · replaces u32; 0: none
 * version 2 ends with lastId u32
 */
export function encodeConfiguration(configuration: Configuration): Uint8Array {
  const { clusterId, members, voters, outgoing, lastId, replacements } = configuration;
  const hasRoles = voters !== undefined || lastId !== undefined;
  const out = new ByteWriter();
  out
    .u8(hasRoles ? VERSION_WITH_ROLES : FIRST_VERSION)
    .raw(clusterId)
    .u8(members.length);
  for (const { id, name, host, port, peerPort } of members) {
    out.u32(id).text(name).text(host).u16(port).u16(peerPort);
    if (!hasRoles) continue;
    const votes = voters === undefined || voters.includes(id) ? VOTER : 0;
    const leaves = outgoing?.includes(id) === true ? OUTGOING : 0;
    out.u8(votes | leaves).u32(replacements?.get(id) ?? 0);
  }
  if (hasRoles) out.u32(lastId ?? Math.max(...members.map(({ id }) => id)));
  return out.copy();
}

/** Decodes a configuration. Returns null if the bytes are malformed, or have a version that this build
 *  doesn't know. */
export function decodeConfiguration(payload: Uint8Array): Configuration | null {
  const read = new ByteReader(payload);
  const version = read.u8();
  if (version !== FIRST_VERSION && version !== VERSION_WITH_ROLES) return null;
  const hasRoles = version === VERSION_WITH_ROLES;
  const clusterId = read.slice(CLUSTER_ID_BYTES).slice();
  const members: Member[] = [];
  const voters: NodeId[] = [];
  const outgoing: NodeId[] = [];
  const replacements = new Map<NodeId, NodeId>();
  const count = read.u8();
  for (let i = 0; i < count && read.ok; i++) {
    const id = nodeId(read.u32());
    members.push({
      id,
      name: read.text(),
      host: read.text(),
      port: read.u16(),
      peerPort: read.u16(),
    });
    if (!hasRoles) continue;
    const roles = read.u8();
    const replaces = nodeId(read.u32());
    if ((roles & VOTER) !== 0) voters.push(id);
    if ((roles & OUTGOING) !== 0) outgoing.push(id);
    if (replaces !== NOBODY) replacements.set(id, replaces);
  }
  const lastId = nodeId(hasRoles ? read.u32() : 0);
  const countMax = hasRoles ? MEMBERS_MAX : VOTERS_MAX;
  if (!read.ok || read.remaining !== 0 || count === 0 || count > countMax) return null;
  if (!hasRoles) return { clusterId, members };
  if (voters.length === 0 || voters.length > VOTERS_MAX) return null;
  return { clusterId, members, voters, outgoing, lastId, replacements };
}
