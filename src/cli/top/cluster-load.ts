import { utf8Decode } from '../../base/bytes/utf8.ts';
import type { Client } from '../../client/client.ts';
import { DkvsError, ReplyError } from '../../client/errors.ts';
import {
  type MemberReport,
  reachedAt,
  refusalIn,
  silentLeader,
} from '../../client/members/member-reports.ts';
import { isAccessError } from '../../protocol/access-errors.ts';
import {
  LOAD_COLUMNS,
  type Load,
  type Program,
  programId,
  type TopReport,
  type TopTables,
} from '../../protocol/top.ts';
import { FollowedNodes } from '../monitor/followed-nodes.ts';

/** The members are looked up again after this time, and after a member has failed to answer. */
const MEMBERS_VALID_MS = 10_000;

export interface MeasuredNode {
  /** The name of the member, or its address if that is unknown. */
  readonly name: string;
  readonly isLeader: boolean;
  /** Why its load is missing; null if it isn't. */
  readonly error: string | null;
}

/** The load of all members. Everything but `connections` is a rate per second. */
export interface ClusterLoad extends TopTables {
  readonly nodes: readonly MeasuredNode[];
}

/** Measures at all members concurrently, so it needs no leader, and covers what followers serve. */
export class LoadMeter {
  private readonly client: Client;
  private readonly nodes: FollowedNodes;
  private readonly timeoutMs: number;
  private members: readonly MemberReport[] = [];
  private membersValidUntilMs = Number.NEGATIVE_INFINITY;

  constructor(client: Client, seeds: readonly string[], timeoutMs: number) {
    this.client = client;
    this.nodes = new FollowedNodes(seeds);
    this.timeoutMs = timeoutMs;
  }

  /** @throws ReplyError if the login or a permission is refused */
  async measure(durationMs: number): Promise<ClusterLoad> {
    if (performance.now() >= this.membersValidUntilMs) {
      this.members = await this.nodes.ask(this.client, this.timeoutMs);
      const refusal = refusalIn(this.members);
      if (refusal !== null) throw refusal;
      const isAnyUp = this.members.some(({ details }) => details !== null);
      if (isAnyUp) this.membersValidUntilMs = performance.now() + MEMBERS_VALID_MS;
    }
    const { members } = this;
    const answers = await Promise.all(members.map((member) => this.ask(member, durationMs)));
    const nodes = answers.map((answer, i) => ({
      name: members[i]!.status.name ?? members[i]!.status.address,
      isLeader: typeof answer !== 'string' && answer.isLeader,
      error: typeof answer === 'string' ? answer : null,
    }));
    return { nodes, ...sumOf(answers.filter((answer) => typeof answer !== 'string')) };
  }

  /** @returns the member's report, or why there is none */
  private async ask(member: MemberReport, durationMs: number): Promise<TopReport | string> {
    // A leader that has missed the time for its status may be busy with the very load in question.
    if (member.details === null && member !== silentLeader(this.members))
      return member.error ?? 'no answer';
    try {
      const options = { deadlineMs: durationMs + this.timeoutMs };
      const request = ['TOP', `${durationMs}`];
      const reply = await this.client.commandTo(reachedAt(member.status), request, options);
      return reply.kind === 'bulk' ? JSON.parse(utf8Decode(reply.bytes)) : 'not a DKVS node';
    } catch (error) {
      if (!(error instanceof DkvsError)) throw error;
      if (error instanceof ReplyError) {
        if (isAccessError(error.message)) throw error;
        return error.message;
      }
      this.membersValidUntilMs = Number.NEGATIVE_INFINITY;
      return 'no answer';
    }
  }
}

const NO_LOAD: Load = { connections: 0, commands: 0, ms: 0, inBytes: 0, outBytes: 0 };

export function sumOf(reports: readonly TopReport[]): TopTables {
  /** Other fields, such as a program's port, come from the node where the row has the most commands. */
  function sum<Row extends Load>(
    rowsOf: (report: TopReport) => readonly Row[],
    idOf: (row: Row) => string,
  ): Row[] {
    const sums = new Map<string, Row>();
    for (const report of reports) {
      const seconds = report.durationMs / 1000;
      for (const row of rowsOf(report)) {
        const before = sums.get(idOf(row));
        const isBusier = before === undefined || row.commands / seconds > before.commands;
        const columns = LOAD_COLUMNS.map((column) => [
          column,
          (before?.[column] ?? 0) + row[column] / (column === 'connections' ? 1 : seconds),
        ]);
        sums.set(idOf(row), { ...(isBusier ? row : before), ...Object.fromEntries(columns) });
      }
    }
    return [...sums.values()];
  }
  const [total = NO_LOAD] = sum(
    (report) => [report.total],
    () => '',
  );
  return {
    total,
    programs: sum<Load & Program>((report) => report.programs, programId),
    commands: sum(
      (report) => report.commands,
      ({ name }) => name,
    ),
    keys: sum(
      (report) => report.keys,
      ({ database, key }) => `${database} ${key}`,
    ),
  };
}
