import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { encodeRequest } from '../../protocol/resp/request-writer.ts';
import type { Address } from '../address.ts';

/** Asks for all members. Every build knows this command. */
export const MEMBERS = encodeRequest(['CLUSTER', 'SLOTS']);

/** The members in a reply to `MEMBERS`; empty if the node didn't say. */
export function membersIn(reply: RespValue): readonly Address[] {
  // One range of slots: first, last, and each node with its host and port.
  const [range] = itemsOf(reply);
  return itemsOf(range)
    .slice(2)
    .flatMap((node) => {
      const [host, port] = itemsOf(node);
      if (host?.kind !== 'bulk' || port?.kind !== 'integer') return [];
      const name = String.fromCharCode(...host.bytes);
      return name === '' ? [] : [{ host: name, port: Number(port.value) }];
    });
}

const itemsOf = (value: RespValue | undefined): readonly RespValue[] =>
  value?.kind === 'array' ? value.items : [];
