import { getHeapStatistics } from 'node:v8';
import { hex } from '../../base/bytes.ts';
import { ENTRY_HEADER_BYTES, Entry, EntryType } from '../../base/entry.ts';
import type { Index } from '../../base/ids.ts';
import { CliError, ExitCode, usageError } from '../../host/exit.ts';
import { sessionOf } from '../../kv/commands/command.ts';
import { operationOf, printedName } from '../../kv/entry-operation.ts';
import type { StateMachine } from '../../kv/state-machine.ts';

/** A warning names the entry that is being applied once it has used this fraction of the free heap. */
const HEAP_SHARE = 1 / 4;

/**
 * Applies the entries of a stopped member, except those that the operator wants left out. An entry that
 * has crashed the nodes may crash this process too, so its index is reported when it throws, and before
 * it fills the heap.
 */
export class EntryReplayer {
  /** Descriptions of the skipped entries, for the operator. */
  readonly leftOut: string[] = [];
  private readonly machine: StateMachine;
  private readonly skipped: readonly Index[];
  private readonly warn: (line: string) => void;
  /**
   * The session ids and sequence numbers of the skipped commands. A client's retry of one is skipped
   * too.
   */
  private readonly skippedPlaces = new Set<string>();
  private entry: Entry | null = null;
  /** The free heap when the current entry first called `whileBusy`. Null before that call, and 0 once the
   *  warning about the entry was printed. */
  private freeHeapBytes: number | null = null;

  constructor(machine: StateMachine, skipped: readonly Index[], warn: (line: string) => void) {
    this.machine = machine;
    this.skipped = skipped;
    this.warn = warn;
    machine.whileBusy = () => this.watchHeap();
  }

  /** @throws CliError */
  apply(entry: Entry): void {
    const { index, term, record } = entry;
    if (this.skips(entry)) {
      this.machine.apply(new Entry(index, term, EntryType.Noop, record));
      return;
    }
    this.entry = entry;
    this.freeHeapBytes = null;
    try {
      this.machine.apply(entry, false);
    } catch (error) {
      throw failed(entry, error);
    }
  }

  private skips(entry: Entry): boolean {
    const isNamed = this.skipped.includes(entry.index);
    if (!isNamed && this.skippedPlaces.size === 0) return false;
    if (isNamed && entry.type !== EntryType.Command) {
      throw usageError(`can't skip entry ${entry.index}: it is not a command`);
    }
    const place = placeInSession(entry);
    if (!isNamed && (place === null || !this.skippedPlaces.has(place))) return false;
    if (place !== null) this.skippedPlaces.add(place);
    this.leftOut.push(`${describe(entry)}${isNamed ? '' : ', a retry of a skipped command'}`);
    return true;
  }

  private watchHeap(): void {
    const { entry } = this;
    if (entry === null || this.freeHeapBytes === 0) return;
    const { heap_size_limit: limitBytes, used_heap_size: usedBytes } = getHeapStatistics();
    this.freeHeapBytes ??= limitBytes - usedBytes;
    if (limitBytes - usedBytes > (1 - HEAP_SHARE) * this.freeHeapBytes) return;
    this.freeHeapBytes = 0;
    this.warn(
      `${describe(entry)} needs much memory. If this command ends here, give it a larger heap, or leave ` +
        `the entry out: dkvs recover --skip ${entry.index}`,
    );
  }
}

function placeInSession(entry: Entry): string | null {
  if (operationOf(entry) === undefined) return null;
  const session = sessionOf(entry.record, ENTRY_HEADER_BYTES);
  return session === null ? null : `${hex(session.id)} ${session.sequence}`;
}

const describe = (entry: Entry): string =>
  `entry ${entry.index} (${printedName(operationOf(entry))})`;

function failed(entry: Entry, error: unknown): CliError {
  if (operationOf(entry) === undefined) {
    return new CliError(
      ExitCode.Other,
      `a newer version of DKVS wrote entry ${entry.index} of the log`,
      'run this command with that version',
    );
  }
  return new CliError(
    ExitCode.Other,
    `${describe(entry)} can't be applied: ${String(error)}`,
    `to save all other writes: dkvs recover --skip ${entry.index}`,
  );
}
