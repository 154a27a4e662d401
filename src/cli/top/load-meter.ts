import { utf8Decode } from '../../base/bytes/utf8.ts';
import type { Client } from '../../client/client.ts';
import { DkvsError, ReplyError } from '../../client/errors.ts';
import {
  type MemberReport,
  reachedAt,
  refusalIn,
  silentLeader,
  whyNoReply,
} from '../../client/members/member-reports.ts';
import { realTimers } from '../../nodejs/time/real-timers.ts';
import { isAccessError } from '../../protocol/access-errors.ts';
import { DIAL_ERROR_TEXTS } from '../../protocol/dial-error.ts';
import type { TopReport } from '../../protocol/top.ts';
import { FollowedNodes } from '../monitor/followed-nodes.ts';
import { type ClusterLoad, loadOf, type MemberAnswer } from './cluster-load.ts';

/** The members are looked up again after this time, and after a member has failed to answer. */
const MEMBERS_VALID_MS = 10_000;
/** An open view waits this long for the status of a member, if others answer. */
const QUICK_LOOKUP_MS = 2000;
/** It waits this long for the reports that follow the first one. */
const GRACE_MS = 500;
export const LATE = 'it is busy or hangs';

/** A TOP whose answer no round has shown yet. */
interface Pending {
  readonly ended: Promise<void>;
  answer: TopReport | string | null;
}

const nameOf = ({ status }: MemberReport): string => status.name ?? status.address;

/** Whether the member has accepted the connection, but hasn't answered. */
const isSilent = ({ error }: MemberReport): boolean => error === DIAL_ERROR_TEXTS.silent;

/** Measures at all members concurrently, so it needs no leader, and covers what followers serve. */
export class LoadMeter {
  private readonly client: Client;
  private readonly nodes: FollowedNodes;
  private readonly timeoutMs: number;
  private members: readonly MemberReport[] = [];
  private membersValidUntilMs = Number.NEGATIVE_INFINITY;
  private isLookingUp = false;
  /** By the name of the member. */
  private readonly pending = new Map<string, Pending>();
  /** What has failed in the background. The next round throws it. */
  private failure: unknown = null;

  constructor(client: Client, seeds: readonly string[], timeoutMs: number) {
    this.client = client;
    this.nodes = new FollowedNodes(seeds);
    this.timeoutMs = timeoutMs;
  }

  /**
   * Measures once. A member may answer late by the timeout, counted from the leader's report.
   * @param patienceMs how long to wait for a leader that is busy
   * @throws ReplyError if the login or a permission is refused
   */
  async measure(durationMs: number, patienceMs: number): Promise<ClusterLoad> {
    const untilMs = performance.now() + patienceMs;
    // All members apply a slow script at the same time, so none may answer for long.
    while (!(await this.lookUp(this.timeoutMs)))
      if (!this.members.some(isSilent) || performance.now() >= untilMs) break;
    const { members } = this;
    const lateMs = Math.max(this.timeoutMs, untilMs - performance.now());
    const round = members.map((member): Pending => {
      // A leader that has missed the time for its status may be busy with the very load in question.
      if (member.details !== null || member === silentLeader(members))
        return this.pendingAt(member, durationMs, lateMs);
      return { ended: Promise.resolve(), answer: isSilent(member) ? LATE : member.error! };
    });
    await untilReport(round, ({ isLeader }) => isLeader);
    await within(this.timeoutMs, allEnded(round));
    return this.loadIn(members, round);
  }

  /**
   * One round of an open view, which continues without a late member. That member keeps its measurement,
   * and joins the round in which it answers.
   * @throws ReplyError if the login or a permission is refused
   */
  async measureNext(durationMs: number): Promise<ClusterLoad> {
    if (this.members.length === 0) {
      const quickMs = Math.min(QUICK_LOOKUP_MS, this.timeoutMs);
      if (!(await this.lookUp(quickMs))) await this.lookUp(this.timeoutMs);
    } else if (performance.now() >= this.membersValidUntilMs && !this.isLookingUp)
      this.lookUp(this.timeoutMs).catch(this.fail);
    const { members } = this;
    const endMs = performance.now() + durationMs;
    const round = members.map((member) => this.pendingAt(member, durationMs, this.timeoutMs));
    await untilReport(round, () => true);
    await within(Math.max(0, endMs - performance.now()) + GRACE_MS, allEnded(round));
    return this.loadIn(members, round);
  }

  private loadIn(members: readonly MemberReport[], round: readonly Pending[]): ClusterLoad {
    if (this.failure !== null) throw this.failure;
    const answers = members.map((member, at): MemberAnswer => {
      const { answer } = round[at]!;
      if (answer !== null) this.pending.delete(nameOf(member));
      return { name: nameOf(member), answer: answer ?? LATE };
    });
    return loadOf(answers);
  }

  private pendingAt(member: MemberReport, durationMs: number, lateMs: number): Pending {
    const known = this.pending.get(nameOf(member));
    if (known !== undefined) return known;
    const pending: Pending = {
      ended: this.ask(member, durationMs, lateMs).then((answer) => {
        pending.answer = answer;
      }, this.fail),
      answer: null,
    };
    this.pending.set(nameOf(member), pending);
    return pending;
  }

  private readonly fail = (error: unknown): void => {
    this.failure ??= error;
  };

  /** @returns whether any member has answered */
  private async lookUp(timeoutMs: number): Promise<boolean> {
    this.isLookingUp = true;
    this.members = await this.nodes.ask(this.client, timeoutMs);
    this.isLookingUp = false;
    const refusal = refusalIn(this.members);
    if (refusal !== null) throw refusal;
    const isAnyUp = this.members.some(({ details }) => details !== null);
    if (isAnyUp) this.membersValidUntilMs = performance.now() + MEMBERS_VALID_MS;
    return isAnyUp;
  }

  /** @returns the member's report, or why there is none */
  private async ask(
    member: MemberReport,
    durationMs: number,
    lateMs: number,
  ): Promise<TopReport | string> {
    const untilMs = performance.now() + lateMs;
    try {
      const options = { deadlineMs: Math.ceil(durationMs + lateMs) };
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
      const why = whyNoReply(error);
      const restMs = untilMs - performance.now();
      if (why !== DIAL_ERROR_TEXTS.silent && restMs + durationMs > 0) return why;
      // A connection gets less time for its handshake than a busy leader may need.
      return restMs > this.timeoutMs ? await this.ask(member, durationMs, restMs) : LATE;
    }
  }
}

const allEnded = (round: readonly Pending[]): Promise<unknown> =>
  Promise.all(round.map(({ ended }) => ended));

/** Waits for the first such report, or until none can come. */
function untilReport(
  round: readonly Pending[],
  counts: (report: TopReport) => boolean,
): Promise<unknown> {
  const all = allEnded(round);
  const reports = round.map(async (one) => {
    await one.ended;
    if (typeof one.answer === 'string' || (one.answer !== null && !counts(one.answer))) await all;
  });
  return Promise.race([all, ...reports]);
}

function within(ms: number, work: Promise<unknown>): Promise<void> {
  return new Promise((resolve) => {
    const timer = realTimers().setTimeout(resolve, ms);
    void work.then(() => {
      realTimers().clearTimeout(timer);
      resolve();
    });
  });
}
