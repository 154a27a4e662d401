import type { Element } from '../element.ts';
import { numberEnd, PartReader } from './parts.ts';
import type { StreamId } from './stream-id.ts';

/* Reads the records of pending entries (record-keys.ts). */

/** An entry that was delivered to a consumer and is not acknowledged yet. */
export interface Pending {
  readonly id: StreamId;
  /** The number of the consumer. */
  readonly consumer: number;
  readonly deliveredMs: number;
  readonly deliveries: number;
}

/** How a command delivers entries that are already pending. */
export interface Delivery {
  /** The number of the consumer that gets them. */
  readonly consumer: number;
  readonly deliveredMs: number;
  /** What is added to their counts of deliveries. */
  readonly increment: 0 | 1;
}

export const deliveredAgain = (
  { id, deliveries }: Pending,
  { consumer, deliveredMs, increment }: Delivery,
): Pending => ({ id, consumer, deliveredMs, deliveries: deliveries + increment });

/** A consumer number that no consumer has. The records stored under it form an index of all pending
 *  entries by idle time. */
export const BY_IDLE_TIME = 0;

export function pendingIn({ bytes, keyFrom, valueFrom }: Element): Pending {
  const key = new PartReader(bytes, keyFrom);
  key.number();
  const value = new PartReader(bytes, valueFrom);
  const id = key.id();
  return { id, consumer: value.number(), deliveredMs: value.number(), deliveries: value.number() };
}

export function deliveredMsIn({ bytes, valueFrom }: Element): number {
  const value = new PartReader(bytes, valueFrom);
  value.number();
  return value.number();
}

export function deliveriesIn({ bytes, valueFrom }: Element): number {
  return new PartReader(bytes, numberEnd(bytes, numberEnd(bytes, valueFrom))).number();
}

export function heldId({ bytes, keyFrom }: Element): StreamId {
  const key = new PartReader(bytes, keyFrom);
  key.number();
  key.number();
  return key.id();
}

export function idleId({ bytes, keyFrom }: Element): StreamId {
  const key = new PartReader(bytes, keyFrom);
  for (let numbers = 3; numbers > 0; numbers--) key.number();
  return key.id();
}

/** The number of the consumer that has a pending entry. */
export const holderIn = ({ bytes, valueFrom }: Element): number =>
  new PartReader(bytes, valueFrom).number();
