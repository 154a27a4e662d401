import type { LongCommand } from './status.ts';

// The reply to TOP: the load on one node, as JSON. `dkvs top` adds up the replies of all members.
// Names and keys are byte strings, with one character for each byte.

/** The longest measurement. */
export const TOP_MS_MAX = 600_000;
/** The most rows of each table in a reply. */
export const TOP_ROWS_MAX = 100;

/** The name of a request whose first word may be no command at all. */
export const UNKNOWN_COMMAND = '(unknown)';

/** The load that a program, a command or a key has caused during the measurement. */
export interface Load {
  /** The connections that are open at the end; 0 for commands and keys. */
  readonly connections: number;
  readonly commands: number;
  /** The time that running the commands took, without waits for disks and the network. */
  readonly ms: number;
  readonly inBytes: number;
  readonly outBytes: number;
}

/** The connections that agree in user, name, host and gateway. */
export interface Program {
  /** Empty for a follower, which forwards the commands of all its users. */
  readonly user: string;
  /** The name from CLIENT SETNAME, or else that of the client's library in parentheses, or empty. */
  readonly name: string;
  readonly host: string;
  /** The host and port of the gateway; null for direct connections. */
  readonly gateway: string | null;
  /** The port of the busiest connection, by which an operator finds the process. */
  readonly port: number;
}

/** The errors of one kind that a program has got. */
export interface ErrorRow extends Program {
  readonly command: string;
  readonly code: string;
  /** A fixed phrase that tells errors with the code ERR apart, or empty (error-kinds.ts). */
  readonly reason: string;
  readonly count: number;
}

export interface TopTables {
  readonly total: Load;
  readonly programs: readonly (Load & Program)[];
  readonly commands: readonly (Load & { readonly name: string })[];
  readonly keys: readonly (Load & { readonly database: number; readonly key: string })[];
}

export interface TopReport extends TopTables {
  readonly isLeader: boolean;
  /** How long the node has measured. A slow command makes that longer than the request said. */
  readonly durationMs: number;
  /** A node of 0.16 has none of these. */
  readonly errors?: readonly ErrorRow[];
  readonly errorCount?: number;
  readonly slowCommands?: readonly LongCommand[];
}

export const programId = ({ gateway, host, name, user }: Omit<Program, 'port'>): string =>
  `${host} ${gateway} ${name} ${user}`;

export const errorId = (row: ErrorRow): string =>
  `${row.code} ${row.command} ${row.reason} ${programId(row)}`;

export const LOAD_COLUMNS = ['ms', 'commands', 'inBytes', 'connections', 'outBytes'] as const;

/**
 * The rows that lead in any column, sorted by time. The columns choose by turns, so a short table has the
 * program with the most connections beside the one with the slowest commands.
 */
export function leadingRows<Row extends Load>(rows: readonly Row[], count: number): readonly Row[] {
  const orders = LOAD_COLUMNS.map((column) =>
    rows.filter((row) => row[column] > 0).sort((a, b) => b[column] - a[column]),
  );
  const chosen = new Set<Row>();
  for (let place = 0; place < count; place++) {
    for (const order of orders)
      if (chosen.size < count && place < order.length) chosen.add(order[place]!);
  }
  return [...chosen].sort((a, b) => b.ms - a.ms || b.commands - a.commands);
}
