import { byteString, bytesOf } from '../base/bytes/bytes.ts';

/*
 * How a gateway's subscriber continues at a different node. Messages come from the log, so all nodes
 * have the same ones in the same order, and a log index says how far a subscriber has got.
 *
 * A node wraps all messages of one entry for one subscriber in a *delivery*, with the entry's position.
 * The gateway passes on only whole deliveries, so a broken link never splits an entry. An empty
 * delivery advances the position of a quiet subscriber.
 *
 *     !<length>\r\n@<index> <clock>\n<messages, as the client gets them>\r\n
 *
 * That is a RESP bulk error, which no reply ever is. These subcommands of GATEWAY belong to it:
 *
 *     STATE SUBSCRIBING              precedes each change of subscriptions. It waits until the link has
 *                                    got the messages of all committed entries, and sends its position
 *     STATE SUBSCRIBING EARLY        lets a leader reply before a majority has confirmed that position.
 *                                    The next STATE waits for that, and the gateway holds all until then
 *     RESUBSCRIBE command name …     gives a new link the subscriptions of an earlier one
 *     REPLAY index                   then sends the messages after that entry, or answers FORGOTTEN
 */

export const SUBSCRIBING = 'SUBSCRIBING';
export const EARLY = 'EARLY';
export const FORGOTTEN = 'ERR this node no longer has the messages after that entry';

/** What SUBSCRIBE, PSUBSCRIBE and SSUBSCRIBE subscribe to. */
export type SubscriptionKind = 'channel' | 'pattern' | 'shard';

/** The commands that begin and end each kind of subscription. Their confirmations have the same words. */
export const SUBSCRIPTION_COMMANDS: readonly {
  readonly kind: SubscriptionKind;
  readonly begin: string;
  readonly end: string;
}[] = [
  { kind: 'channel', begin: 'subscribe', end: 'unsubscribe' },
  { kind: 'pattern', begin: 'psubscribe', end: 'punsubscribe' },
  { kind: 'shard', begin: 'ssubscribe', end: 'sunsubscribe' },
];

export interface Position {
  /** The subscriber has got the messages of all entries up to this one. */
  readonly index: number;
  /** The log's time at that entry; 0 in a replay. The gateway chooses a node by this time. Probes report
   *  times instead of indexes, because they need no login. */
  readonly clockMs: number;
}

const LF = 0x0a;
const AT = 0x40;
const SPACE = 0x20;
const ZERO = 0x30;

export const DELIVERY_END: Uint8Array = bytesOf('\r\n');

/** The bytes of a delivery before its messages, which take `length` bytes. */
export function deliveryHead({ clockMs, index }: Position, length: number): Uint8Array {
  const position = `@${index} ${clockMs}\n`;
  return bytesOf(`!${position.length + length}\r\n${position}`);
}

/** @returns null for a bulk error that isn't a delivery */
export function parseDelivery(bytes: Uint8Array): (Position & { messages: Uint8Array }) | null {
  const start = bytes.indexOf(LF) + 1;
  if (bytes[start] !== AT) return null;
  const space = bytes.indexOf(SPACE, start);
  const end = bytes.indexOf(LF, space);
  return {
    index: numberIn(bytes, start + 1, space),
    clockMs: numberIn(bytes, space + 1, end),
    messages: bytes.subarray(end + 1, bytes.length - DELIVERY_END.length),
  };
}

function numberIn(bytes: Uint8Array, from: number, to: number): number {
  let number = 0;
  for (let at = from; at < to; at++) number = 10 * number + (bytes[at]! - ZERO);
  return number;
}

export interface SubscriptionChange {
  readonly step: 1 | -1;
  readonly kind: SubscriptionKind;
  readonly name: string;
}

/** A node reports each change of a relayed link's subscriptions in a bulk error too, because the gateway
 *  doesn't read such a link's replies. */
export function formatNotice({ kind, name, step }: SubscriptionChange): Uint8Array {
  const text = `${step} ${kind} ${name}`;
  return bytesOf(`!${text.length}\r\n${text}\r\n`);
}

export function parseNotice(notice: Uint8Array): SubscriptionChange {
  const [, step, kind, name] = /\n(-?1) (\w+) (.*)\r\n$/s.exec(byteString(notice)) ?? [];
  return { step: Number(step), kind, name } as SubscriptionChange;
}
