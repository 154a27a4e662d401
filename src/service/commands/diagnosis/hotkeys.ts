import { bytesOf } from '../../../base/bytes/bytes.ts';
import {
  array,
  bulk,
  error,
  integer,
  map,
  NULL,
  OK,
  type Reply,
} from '../../../base/replies/reply.ts';
import type { Permissions } from '../../../kv/access/permissions.ts';
import { keySlot, SLOTS } from '../../../kv/hash-slot.ts';
import type { Timer } from '../../../platform/clock.ts';
import type { Load } from '../../../protocol/top.ts';
import type { ConnectionHandler, Services } from '../../caller/client.ts';
import { KeyLoads, type KeyTally, keyIn } from '../../load/key-loads.ts';
import type { KeptMeasurement, Sample } from '../../load/measurements.ts';
import { Tally } from '../../load/ranking.ts';
import { type HotKeysOptions, parseHotKeys } from './hotkeys-options.ts';

// HOTKEYS, as in Redis 8.6: one measurement for each node, whose result stays until RESET or START.

type Parts = 'clock' | 'measurements' | 'random';
type Handler = ConnectionHandler<Parts>;

const inProgress = error('ERR hotkey tracking session already in progress');
const stopFirst = error('ERR hotkey tracking session in progress, stop tracking first');

export const start: Handler = ({ profile }, services, args) => {
  if (services.measurements.hotKeys?.isRunning) return inProgress;
  const options = parseHotKeys(args, profile.redisMode === 'cluster');
  if ('kind' in options) return options;
  services.measurements.hotKeys = new HotKeys(options, services);
  return OK;
};

export const stop: Handler = (_client, { measurements: { hotKeys } }) => {
  if (!hotKeys?.isRunning) return NULL;
  hotKeys.stop();
  return OK;
};

export const get: Handler = ({ permissions }, { measurements }) =>
  measurements.hotKeys?.replyFor(permissions) ?? NULL;

export const reset: Handler = (_client, { measurements }) => {
  if (measurements.hotKeys?.isRunning) return stopFirst;
  measurements.hotKeys = null;
  return OK;
};

interface Reading {
  readonly ms: number;
  readonly userMs: number;
  readonly systemMs: number;
}

const microsOf = ({ ms }: Load): number => 1000 * ms;
const netBytesOf = ({ inBytes, outBytes }: Load): number => inBytes + outBytes;

class HotKeys implements KeptMeasurement {
  private readonly options: HotKeysOptions;
  private readonly services: Services<Parts>;
  private readonly keys = new KeyLoads();
  /** All commands, those in the selected slots, and the sample of the latter. */
  private readonly all = new Tally();
  private readonly selected = new Tally();
  private readonly sampled = new Tally();
  private readonly startedAtWallMs: number;
  private readonly first: Reading;
  /** Null while the measurement runs. */
  private last: Reading | null = null;
  private readonly timer: Timer;

  constructor(options: HotKeysOptions, services: Services<Parts>) {
    const { clock, measurements } = services;
    this.options = options;
    this.services = services;
    this.startedAtWallMs = clock.wallMs();
    this.first = this.read();
    this.timer = clock.timer(this.first.ms + 1000 * options.seconds, () => this.stop());
    measurements.begin(this);
  }

  get isRunning(): boolean {
    return this.last === null;
  }

  stop(): void {
    this.last = this.read();
    this.timer.cancel();
    this.services.measurements.end(this);
  }

  private read(): Reading {
    const { clock, view } = this.services;
    const { userSeconds = 0, systemSeconds = 0 } = view.stats.host?.cpu() ?? {};
    return { ms: clock.now(), userMs: 1000 * userSeconds, systemMs: 1000 * systemSeconds };
  }

  add(sample: Sample): void {
    const { sample: ratio, slots } = this.options;
    this.all.add(sample);
    if (slots !== null) {
      const [first] = sample.keys.keys();
      if (first === undefined || !slots.has(keySlot(bytesOf(keyIn(first))))) return;
    }
    this.selected.add(sample);
    if (ratio > 1 && this.services.random.below(ratio) !== 0) return;
    this.sampled.add(sample);
    this.keys.add(sample.keys, sample.isRepeat);
  }

  replyFor(permissions: Permissions | null): Reply {
    const { all, first, sampled, selected } = this;
    const { count, cpu, net, sample, slots } = this.options;
    const last = this.last ?? this.read();
    const keys = this.keys.visibleTo(permissions);
    const hasSlots = slots !== null;
    const hasBoth = hasSlots && sample > 1;
    const fields: readonly (readonly [name: string, value: number | Reply | false])[] = [
      ['tracking-active', Number(this.isRunning)],
      ['sample-ratio', sample],
      ['selected-slots', slotRanges(slots)],
      ['sampled-commands-selected-slots-us', hasBoth && microsOf(sampled)],
      ['all-commands-selected-slots-us', hasSlots && microsOf(selected)],
      ['all-commands-all-slots-us', microsOf(all)],
      ['net-bytes-sampled-commands-selected-slots', hasBoth && netBytesOf(sampled)],
      ['net-bytes-all-commands-selected-slots', hasSlots && netBytesOf(selected)],
      ['net-bytes-all-commands-all-slots', netBytesOf(all)],
      ['collection-start-time-unix-ms', this.startedAtWallMs],
      ['collection-duration-ms', last.ms - first.ms],
      ['total-cpu-time-user-ms', cpu && last.userMs - first.userMs],
      ['total-cpu-time-sys-ms', cpu && last.systemMs - first.systemMs],
      ['total-net-bytes', net && netBytesOf(sampled)],
      ['by-cpu-time-us', cpu && hottest(keys, microsOf, count)],
      ['by-net-bytes', net && hottest(keys, netBytesOf, count)],
    ];
    const entries = fields.flatMap(([name, value]): [Reply, Reply][] =>
      value === false ? [] : [[bulk(name), typeof value === 'number' ? whole(value) : value]],
    );
    return array([map(entries)]);
  }
}

const whole = (value: number): Reply => integer(Math.round(value));

/** Names and values by turns. The reply has no databases, so equal names are added up. */
function hottest(keys: readonly KeyTally[], metric: (load: Load) => number, count: number): Reply {
  const sums = new Map<string, number>();
  for (const row of keys) sums.set(row.key, (sums.get(row.key) ?? 0) + metric(row));
  const best = [...sums].sort((a, b) => b[1] - a[1]).slice(0, count);
  return array(best.flatMap(([key, value]) => [bulk(key), whole(value)]));
}

/** Each range has its first slot, and its last one if that differs. */
function slotRanges(slots: ReadonlySet<number> | null): Reply {
  const ranges = slots === null ? [[0, SLOTS - 1]] : [];
  for (const slot of [...(slots ?? [])].sort((a, b) => a - b)) {
    if (slots!.has(slot - 1)) ranges.at(-1)![1] = slot;
    else ranges.push([slot]);
  }
  return array(ranges.map((range) => array(range.map(whole))));
}
