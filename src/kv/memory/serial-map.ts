import { ChurnMap } from '../../base/churn-map.ts';

/** A prime, so that keys which are created in a fixed rhythm still spread over all shards. */
const SHARDS = 1021;

/** A map by the serials of keys that can hold all of them. One `Map` of V8 ends at 2^24 entries. */
export class SerialMap<V extends NonNullable<unknown>> {
  private readonly shards: (ChurnMap<number, V> | undefined)[] = [];

  get(serial: number): V | undefined {
    return this.shards[serial % SHARDS]?.get(serial);
  }

  set(serial: number, value: V): void {
    this.shards[serial % SHARDS] ??= new ChurnMap();
    this.shards[serial % SHARDS]!.set(serial, value);
  }

  delete(serial: number): void {
    this.shards[serial % SHARDS]?.delete(serial);
  }
}
