import { byteString } from '../../base/bytes/bytes.ts';
import { loopStep } from '../../base/long-loops.ts';
import { fullName } from '../../kv/changes/awaited-keys.ts';
import { ID_MAX, parseId } from '../../kv/collections/streams/stream-id.ts';
import type { Want } from '../../kv/commands/blocking/supply.ts';
import { keyPlaces } from '../../kv/commands/command-info.ts';
import type { Command, ReplicatedCommand } from '../../kv/commands/definitions.ts';

/** What a blocking command waits for. */
export interface Demand {
  /** Each awaited key, by its `fullName`, with what the command is waiting for at that key. */
  readonly wants: readonly (readonly [key: string, want: Want])[];
  /** How many elements one attempt is expected to take from a key. */
  readonly portion: number;
}

export function demandOf(
  spec: ReplicatedCommand,
  args: readonly Uint8Array[],
  parsed: Command,
  database: number,
): Demand {
  const nameOf = (key: Uint8Array) => {
    loopStep();
    return fullName(database, byteString(key));
  };
  if (parsed.kind === 'xread') {
    const wants = parsed.streams.map(({ key, value }) => {
      // Until the ID behind `$` is known, no entry counts as coming after it. With `+`, any entry will
      // do.
      const after = parseId(value) ?? (byteString(value) === '$' ? ID_MAX : 0n);
      return [nameOf(key), { kind: 'entries', after }] as const;
    });
    return { wants, portion: 0 };
  }
  if (parsed.kind === 'xreadgroup' || parsed.kind === 'xreadgroupclaim') {
    const { group } = parsed;
    const ofEach: Want[] = [{ kind: 'deliveries', group }];
    if ('minIdleMs' in parsed) ofEach.push({ kind: 'claims', group, minIdleMs: parsed.minIdleMs });
    const wants = parsed.streams.flatMap(({ key }) =>
      ofEach.map((want) => [nameOf(key), want] as const),
    );
    return { wants, portion: parsed.countMax || Number.MAX_SAFE_INTEGER };
  }
  const { keysMax, type } = spec.waiting!;
  const want: Want = { kind: 'elements', type };
  const places = keyPlaces(spec.keys, args).slice(0, keysMax);
  return { wants: places.map((at) => [nameOf(args[at]!), want] as const), portion: 1 };
}
