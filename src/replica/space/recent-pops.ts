import { byteString } from '../../base/bytes/bytes.ts';
import { ENTRY_HEADER_BYTES } from '../../base/log/entry.ts';
import type { Reply } from '../../base/replies/reply.ts';
import { decodeCommand } from '../../kv/commands/command.ts';
import { mainKeysOf } from '../../kv/commands/command-keys.ts';
import type { Command } from '../../kv/commands/definitions.ts';
import { mayGrow } from '../../kv/commands/growth.ts';
import { commandIn } from '../../kv/commands/transaction.ts';
import type { StateView } from '../../kv/state-view.ts';

/*
 * Many workers pop a job, and then record that they have it with a second command, often on a different
 * connection. If full disks allowed the pop and refused that record, the job would be lost. So shortly
 * after a pop, the data may grow into a reserve, except in the popped keys, which producers would fill.
 * Pops are refused once half of that reserve is gone, as Redis refuses them when it can't save.
 */

/** The size of the reserve, as a share of the data that the disks allow. */
export const RESERVE_SHARE = 0.05;
/** How long the reserve stays open after a pop, by the log's clock. */
const OPEN_MS = 10_000;
/** The most popped keys that are remembered. */
const KEYS_MAX = 1024;

const POPS: ReadonlySet<string> = new Set<Command['kind']>([
  ...(['lpop', 'lmpop', 'blpop', 'spop', 'zpopmin', 'zmpop', 'bzpopmin'] as const),
]);

function commandsIn(command: Command): readonly Command[] {
  if (command.kind !== 'transaction') return [command];
  return command.operations.flatMap((operation) => (commandIn(operation) as Command | null) ?? []);
}

const isPop = ({ kind }: Command): boolean => POPS.has(kind);

const keysOf = (command: object): readonly string[] =>
  mainKeysOf(command).map((key) => byteString(key));

export const hasPop = (command: Command): boolean => commandsIn(command).some(isPop);

/** The pops that this node has applied while disk space was short. */
export class RecentPops {
  private readonly machine: Pick<StateView, 'clockMs'>;
  private readonly keys = new Set<string>();
  private openUntilMs = Number.NEGATIVE_INFINITY;

  constructor(machine: Pick<StateView, 'clockMs'>) {
    this.machine = machine;
  }

  /** Notes a command that was applied. */
  applied(record: Uint8Array, { kind }: Reply): void {
    if (kind === 'simple' || kind === 'integer' || kind === 'error') return;
    if (kind === 'null' || kind === 'null-array') return;
    const command = decodeCommand(record, ENTRY_HEADER_BYTES);
    const pops = typeof command === 'string' ? [] : commandsIn(command).filter(isPop);
    if (pops.length === 0) return;
    const { clockMs } = this.machine;
    if (clockMs > this.openUntilMs || this.keys.size >= KEYS_MAX) this.keys.clear();
    this.openUntilMs = clockMs + OPEN_MS;
    for (const key of pops.flatMap(keysOf)) this.keys.add(key);
  }

  /** Whether a command that adds data may be a worker's record. */
  mayBeRecord(command: Command): boolean {
    const refills = (one: Command) => mayGrow(one) && keysOf(one).some((key) => this.keys.has(key));
    return this.machine.clockMs <= this.openUntilMs && !commandsIn(command).some(refills);
  }
}
