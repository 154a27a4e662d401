import { FIRST_FEATURE_LEVEL } from '../../base/log/feature-level.ts';
import { historyBytes } from '../../base/log/start-history.ts';
import type { Address } from '../../platform/network.ts';
import type { NodeAddress } from '../../raft/configuration.ts';
import type { FieldStream } from './field-stream.ts';
import type { Handshake, Introduction } from './frames.ts';

const ID_BYTES = 16;
const NAME_BYTES_MAX = 64;

/** The fields of Hello, Welcome and Refuse. Fields that a later version has added at their end are
 *  ignored. */
export function handshakeFields(fields: FieldStream, frame: Handshake): Handshake {
  const { kind } = frame;
  const sender = senderFields(fields, frame.introduction);
  const added = () => ({ ...sender, ...addedFields(fields, frame.introduction) });
  if (kind === 'Hello') return { kind, introduction: added() };
  if (kind === 'Welcome') {
    const knowsDialer = fields.flag(frame.knowsDialer);
    return { kind, introduction: added(), knowsDialer };
  }
  const [code, text] = [fields.text(frame.code), fields.text(frame.text)];
  return { kind, introduction: added(), code, text };
}

type Added = Pick<Introduction, 'featureLevel' | 'place' | 'claimsReceiver' | 'announced'>;

function senderFields(fields: FieldStream, its: Introduction): Omit<Introduction, keyof Added> {
  const protocolVersion = fields.u16(its.protocolVersion);
  const fromNode = fields.u32(its.fromNode);
  const toNode = fields.u32(its.toNode);
  const incarnation = fields.u64(its.incarnation);
  // Incarnation 0 is invalid, because a running node has been started at least once.
  if (incarnation === 0) fields.reject();
  return {
    protocolVersion,
    fromNode,
    toNode,
    incarnation,
    startHistory: fields.bytes(its.startHistory, historyBytes(incarnation)),
    membersCrc: fields.u32(its.membersCrc),
    admitted: fields.flag(its.admitted),
    clusterId: fields.bytes(its.clusterId, ID_BYTES),
    directoryId: fields.bytes(its.directoryId, ID_BYTES),
    fromName: memberName(fields, its.fromName),
    toName: memberName(fields, its.toName),
  };
}

/** Writes or reads a member's name. Its length is limited, because refusals repeat the name. */
function memberName(fields: FieldStream, name: string): string {
  const read = fields.text(name);
  if (read.length === 0 || read.length > NAME_BYTES_MAX) fields.reject();
  return read;
}

/** The fields that were added after the first release. An older sender omits some or all of them,
 *  and must still be understood, so that it can be told why it is refused. */
function addedFields(fields: FieldStream, its: Introduction): Added {
  const featureLevel = fields.isAtEnd ? FIRST_FEATURE_LEVEL : fields.u32(its.featureLevel);
  if (featureLevel < FIRST_FEATURE_LEVEL) fields.reject();
  const place = fields.isAtEnd ? null : placeFields(fields, its.place);
  const claimsReceiver = !fields.isAtEnd && fields.flag(its.claimsReceiver);
  const added = { featureLevel, place, claimsReceiver };
  if (!fields.hasOptional(its.announced)) return added;
  const client = addressFields(fields, its.announced?.client);
  const sentinel = addressFields(fields, its.announced?.sentinel);
  return (client ?? sentinel) === null ? added : { ...added, announced: { client, sentinel } };
}

function addressFields(fields: FieldStream, its: Address | null | undefined): Address | null {
  const host = fields.text(its?.host ?? '');
  const port = fields.u16(its?.port ?? 0);
  return host !== '' && port !== 0 ? { host, port } : null;
}

function placeFields(fields: FieldStream, its: NodeAddress | null): NodeAddress | null {
  const address = addressFields(fields, its);
  const peerPort = fields.u16(its?.peerPort ?? 0);
  return address !== null && peerPort !== 0 ? { ...address, peerPort } : null;
}
