import { loopStep } from '../../base/long-loops.ts';
import { unpack } from '../../base/replies/packed-reply.ts';
import type { Reply } from '../../base/replies/reply.ts';
import { mainKeysOf } from '../../kv/commands/command-keys.ts';
import type { Pair } from '../../kv/commands/encoding.ts';
import { type AnyCommand, operationsByKind } from '../../kv/commands/registry.ts';
import { roughReplyBytes } from '../../kv/commands/reply-size.ts';
import type { CommandListener } from '../../kv/observers.ts';
import type { Clock } from '../../platform/clock.ts';
import { type Cost, keyId, NO_COST } from './key-loads.ts';

/** Further keys of one command or script aren't counted. */
export const KEYS_PER_COMMAND_MAX = 1024;
/** The same for the memory that all keys of an entry may take here. */
const KEY_BYTES_MAX = 4 * 1024 * 1024;
const KEY_OVERHEAD_BYTES = 128;

/** The commands that only run other commands. */
const COMPOUND: ReadonlySet<string> = new Set(['eval', 'evalsha', 'transaction']);

type Sum = { -readonly [Field in keyof Cost]: number };

/** A command that a client has sent, alone or in a transaction. A script is one part. */
export class Part implements Cost {
  readonly kind: string;
  ms = 0;
  inBytes = 0;
  outBytes = 0;
  /** What the commands on each key have cost, by `keyId`. */
  readonly keys = new Map<string, Sum>();

  constructor(kind: string) {
    this.kind = kind;
  }

  /** Divides a cost among the keys. Each gets its own time and an equal share of the rest, and bytes in
   *  proportion to those that it has read and written. */
  divide(whole: Cost): ReadonlyMap<string, Cost> {
    const { keys } = this;
    const own = { ms: 0, inBytes: 0, outBytes: 0 };
    for (const key of keys.values()) addTo(own, key);
    const share = (key: Cost, field: keyof Cost) =>
      whole[field] * (own[field] === 0 ? 1 / keys.size : key[field] / own[field]);
    const restMs = Math.max(0, whole.ms - own.ms) / keys.size;
    const costOf = (key: Cost): Cost => ({
      ms: key.ms + restMs,
      inBytes: share(key, 'inBytes'),
      outBytes: share(key, 'outBytes'),
    });
    return new Map(Array.from(keys, ([id, key]) => [id, costOf(key)]));
  }
}

function addTo(sum: Sum, { inBytes, ms, outBytes }: Cost): void {
  sum.ms += ms;
  sum.inBytes += inBytes;
  sum.outBytes += outBytes;
}

interface Running {
  readonly command: object;
  readonly database: number;
  readonly part: Part;
  readonly beginsPart: boolean;
  readonly startedMs: number;
}

/** Follows the state machine through one entry or read, and times each command within it. */
export class EntryParts implements CommandListener {
  /** The entry's own command, and then those of its transaction. */
  private parts: Part[] = [];
  /** The commands that have begun and not ended, the innermost last. */
  private readonly running: Running[] = [];
  private keyBytes = 0;
  private readonly clock: Clock;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  get isEmpty(): boolean {
    return this.parts.length === 0;
  }

  began(database: number, command: object): void {
    const { parts, running } = this;
    const { kind } = command as AnyCommand;
    const outer = running.at(-1)?.part;
    const beginsPart =
      outer === undefined || (running.length === 1 && outer.kind === 'transaction');
    const part = beginsPart ? new Part(kind) : outer;
    if (beginsPart) parts.push(part);
    running.push({ command, database, part, beginsPart, startedMs: this.clock.now() });
  }

  ended(command: object, reply: Reply): void {
    const nowMs = this.clock.now();
    // A limit ends the commands of a script with an exception.
    let top = this.running.pop();
    while (top !== undefined && top.command !== command) top = this.running.pop();
    if (top === undefined) return;
    const { beginsPart, database, part, startedMs } = top;
    const { kind } = command as AnyCommand;
    const inBytes = 1 + operationsByKind.get(kind)!.encoding.bytes(command as AnyCommand);
    const cost = { ms: nowMs - startedMs, inBytes, outBytes: roughReplyBytes(reply) };
    if (beginsPart) addTo(part, cost);
    const keys = mainKeysOf(command).slice(0, KEYS_PER_COMMAND_MAX);
    const costOf = COMPOUND.has(kind) ? () => NO_COST : costsOfKeys(command, reply, cost, keys);
    for (const [at, key] of keys.entries()) {
      loopStep();
      const sum = this.sumOf(part, keyId(database, key));
      if (sum !== null) addTo(sum, costOf(at));
    }
  }

  /** @returns null if there is no room for one more key */
  private sumOf({ keys }: Part, id: string): Sum | null {
    const known = keys.get(id);
    if (known !== undefined) return known;
    if (keys.size >= KEYS_PER_COMMAND_MAX || this.keyBytes > KEY_BYTES_MAX) return null;
    this.keyBytes += KEY_OVERHEAD_BYTES + id.length;
    const sum = { ...NO_COST };
    keys.set(id, sum);
    return sum;
  }

  /** Returns the parts, and begins anew. */
  take(): readonly Part[] {
    const { parts } = this;
    this.parts = [];
    this.running.length = 0;
    this.keyBytes = 0;
    return parts;
  }
}

/** The keys of a command share its cost equally, except for the values of MGET and MSET. */
function costsOfKeys(
  command: { readonly kind?: string; readonly pairs?: readonly Pair[] },
  reply: Reply,
  { inBytes, ms, outBytes }: Cost,
  { length }: readonly Uint8Array[],
): (at: number) => Cost {
  const values = command.kind === 'mget' ? unpack(reply) : null;
  const items = values?.kind === 'array' ? values.items : [];
  return (at) => {
    const [pair, item] = [command.pairs?.[at], items[at]];
    return {
      ms: ms / length,
      inBytes: pair === undefined ? inBytes / length : pair.key.length + pair.value.length,
      outBytes: item === undefined ? outBytes / length : roughReplyBytes(item),
    };
  };
}
