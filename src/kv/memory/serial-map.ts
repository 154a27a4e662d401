import { ChurnMap } from '../../base/churn-map.ts';

/** A prime, so that keys which are created in a fixed rhythm still spread over all shards. */
const SHARDS = 1021;
/** This many consecutive serials share a shard, because a `ChurnMap` of a few keys has no batches. */
const RUN = 1024;

const shardOf = (serial: number): number => Math.floor(serial / RUN) % SHARDS;

/** A map by the serials of keys that can hold all of them. One `Map` of V8 ends at 2^24 entries. */
export class SerialMap<V extends NonNullable<unknown>> {
  private readonly shards: (ChurnMap<number, V> | undefined)[] = [];

  get(serial: number): V | undefined {
    return this.shards[shardOf(serial)]?.get(serial);
  }

  set(serial: number, value: V): void {
    this.shards[shardOf(serial)] ??= new ChurnMap();
    this.shards[shardOf(serial)]!.set(serial, value);
  }

  delete(serial: number): void {
    this.shards[shardOf(serial)]?.delete(serial);
  }
}
