import { byteString } from '../../base/bytes.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { encodeRequest } from '../../protocol/resp/request-writer.ts';
import { type Address, parseAddress } from '../address.ts';
import type { Transport } from '../transport.ts';
import { NodeStatus } from './node-status.ts';

const STATUS = encodeRequest(['STATUS']);
/** The request for a node's state that every user may send. STATUS is only for administrators. */
const CLUSTER_NODES = encodeRequest(['CLUSTER', 'NODES']);

/** What a node knows about the cluster. */
export interface NodeState {
  readonly isLeader: boolean;
  readonly knowsLeader: boolean;
  readonly members: readonly Address[];
}

/** Asks a node for its state. It replies at once, even while other commands wait. */
export const stateRequest = ({ login }: Transport): Uint8Array => (login ? CLUSTER_NODES : STATUS);

/** Parses the reply to `stateRequest`. Any other reply gives a state in which nothing is known. */
export function stateIn(reply: RespValue): NodeState {
  if (reply.kind !== 'bulk') return UNKNOWN;
  const isJson = reply.bytes[0] === 0x7b;
  try {
    return isJson ? stateInStatus(reply.bytes) : stateInNodes(byteString(reply.bytes));
  } catch {
    // The server isn't a DKVS node.
    return UNKNOWN;
  }
}

const UNKNOWN: NodeState = { isLeader: false, knowsLeader: false, members: [] };

function stateInStatus(bytes: Uint8Array): NodeState {
  const status = NodeStatus.read(bytes);
  return {
    isLeader: status.text('role') === 'leader',
    knowsLeader: status.text('leader') !== null,
    members: addressesOf(status.list('members').map((member) => member.text('address') ?? '')),
  };
}

/** Each line has an id, `host:port@peerPort`, and flags such as `myself,master`. */
function stateInNodes(text: string): NodeState {
  const nodes = text.split('\n').map((line) => line.split(' '));
  const flags = nodes.map(([, , words = '']) => words.split(','));
  return {
    isLeader: flags.some((words) => words.includes('myself') && words.includes('master')),
    knowsLeader: flags.some((words) => words.includes('master')),
    members: addressesOf(nodes.map(([, place = '']) => place.replace(/@.*/, ''))),
  };
}

const addressesOf = (texts: readonly string[]): readonly Address[] =>
  texts.flatMap((text) => parseAddress(text) ?? []);
