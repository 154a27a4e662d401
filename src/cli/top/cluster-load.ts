import {
  type ErrorRow,
  errorId,
  LOAD_COLUMNS,
  type Load,
  type Program,
  programId,
  type TopReport,
  type TopTables,
} from '../../protocol/top.ts';
import { distinctSlowCommands, type SlowCommand } from '../monitor/slow-commands.ts';

export interface MemberAnswer {
  /** The name of the member, or its address if that is unknown. */
  readonly name: string;
  /** Its report, or why there is none. */
  readonly answer: TopReport | string;
}

export interface MeasuredNode {
  readonly name: string;
  readonly isLeader: boolean;
  /** Why its load is missing; null if it isn't. */
  readonly error: string | null;
}

/** A row whose columns are rates per second, except for `connections`. */
export type Rates<Row extends Load = Load> = Row & {
  /** The number of commands, or of errors. */
  readonly count: number;
};

type RatesOf<Table extends 'programs' | 'commands' | 'keys'> = Rates<TopTables[Table][number]>;

/** The load of all members. */
export interface ClusterLoad {
  readonly nodes: readonly MeasuredNode[];
  readonly total: Rates;
  readonly programs: readonly RatesOf<'programs'>[];
  readonly commands: readonly RatesOf<'commands'>[];
  readonly keys: readonly RatesOf<'keys'>[];
  /** The most frequent first. Their column `commands` has the rate of the errors. */
  readonly errors: readonly Rates<ErrorRow & Load>[];
  readonly allErrors: Rates;
  readonly slowCommands: readonly SlowCommand[];
}

const NO_LOAD: Rates = { connections: 0, commands: 0, ms: 0, inBytes: 0, outBytes: 0, count: 0 };

export function loadOf(answers: readonly MemberAnswer[]): ClusterLoad {
  const reports = answers.flatMap(({ answer, name }) =>
    typeof answer === 'string' ? [] : { ...answer, node: name },
  );
  /** Other fields, such as a program's port, come from the node where the row has the most commands. */
  function sum<Row extends Load>(
    rowsOf: (report: TopReport) => readonly Row[],
    idOf: (row: Row) => string = () => '',
  ): Rates<Row>[] {
    const sums = new Map<string, Rates<Row>>();
    for (const report of reports) {
      const seconds = report.durationMs / 1000;
      for (const row of rowsOf(report)) {
        const before = sums.get(idOf(row));
        const isBusier = before === undefined || row.commands / seconds > before.commands;
        const columns = LOAD_COLUMNS.map((column) => [
          column,
          (before?.[column] ?? 0) + row[column] / (column === 'connections' ? 1 : seconds),
        ]);
        const count = (before?.count ?? 0) + row.commands;
        sums.set(idOf(row), {
          ...(isBusier ? row : before),
          ...Object.fromEntries(columns),
          count,
        });
      }
    }
    return [...sums.values()];
  }
  const errorsOf = ({ errors = [] }: TopReport) =>
    errors.map((row) => ({ ...NO_LOAD, ...row, commands: row.count }));
  return {
    nodes: answers.map(({ answer, name }) => ({
      name,
      isLeader: typeof answer !== 'string' && answer.isLeader,
      error: typeof answer === 'string' ? answer : null,
    })),
    total: sum(({ total }) => [total])[0] ?? NO_LOAD,
    programs: sum<Load & Program>(({ programs }) => programs, programId),
    commands: sum(
      ({ commands }) => commands,
      ({ name }) => name,
    ),
    keys: sum(
      ({ keys }) => keys,
      ({ database, key }) => `${database} ${key}`,
    ),
    errors: sum(errorsOf, errorId).sort((a, b) => b.commands - a.commands),
    allErrors: sum(({ errorCount = 0 }) => [{ ...NO_LOAD, commands: errorCount }])[0] ?? NO_LOAD,
    slowCommands: distinctSlowCommands(
      reports.flatMap(({ node, slowCommands = [] }) =>
        slowCommands.map((one) => ({ ...one, node })),
      ),
    ),
  };
}
