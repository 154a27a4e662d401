import { type Index, index } from '../../base/log/ids.ts';
import { unpack } from '../../base/replies/packed-reply.ts';
import { type ErrorReply, integer, type Reply } from '../../base/replies/reply.ts';
import { encodeRequest } from '../../protocol/resp/request-writer.ts';
import type { Services } from '../caller/client.ts';
import type { Question } from '../messages/other-nodes.ts';
import type { Deferred } from '../requests/deferred-reply.ts';
import { ELSEWHERE } from '../requests/request.ts';

/** Every build answers this at once, so one connection serves all waiting clients. */
const QUESTION = encodeRequest(['INFO', 'raft']);
const PAUSE_MIN_MS = 2;
const PAUSE_MAX_MS = 100;

/**
 * WAIT with `--follower standalone`. Only the leader knows what the members have, so a follower asks it,
 * with growing pauses. The wait goes on when the leader changes.
 */
export class WaitAtAnyNode implements Deferred {
  readonly isWork = false;
  readonly isBlocking = true;
  private readonly services: Services<'otherNodes' | 'router'>;
  private readonly wanted: number;
  /** An index that covers the client's writes; ELSEWHERE until one is known. */
  private index: Index;
  /** The highest count that a leader has given; null before the first. */
  private holders: number | null = null;
  private untilMs: number;
  /** Even a shorter timeout waits this long for the first count. */
  private readonly firstCountMs: number;
  private question: Question | null = null;
  private askAtMs = Number.NEGATIVE_INFINITY;
  private pauseMs = PAUSE_MIN_MS;
  private instead: ErrorReply | null = null;

  constructor(
    services: Services<'otherNodes' | 'router'>,
    lastIndex: Index,
    wanted: number,
    untilMs: number,
  ) {
    this.services = services;
    this.index = lastIndex;
    this.wanted = wanted;
    this.untilMs = wanted > 0 ? untilMs : Number.NEGATIVE_INFINITY;
    this.firstCountMs = services.now() + services.router.timing.electionWaitMs;
  }

  get wakeAtMs(): number {
    return Math.min(this.askAtMs, this.deadlineMs);
  }

  private get deadlineMs(): number {
    return this.holders === null ? Math.max(this.untilMs, this.firstCountMs) : this.untilMs;
  }

  get hasWaitedInVain(): boolean {
    return (this.holders ?? 0) < this.wanted;
  }

  endWait(instead: ErrorReply | null = null): void {
    this.untilMs = Number.NEGATIVE_INFINITY;
    this.instead = instead;
  }

  proceed(nowMs: number): Reply | null {
    if (this.instead !== null) return this.instead;
    const { view } = this.services;
    if (view.role === 'leader')
      this.count(
        view.lastIndex,
        view.followers.map(({ matchIndex }) => matchIndex),
      );
    this.takeAnswer();
    const { holders } = this;
    if (nowMs >= this.deadlineMs || (holders !== null && holders >= this.wanted))
      return integer(holders ?? 0);
    if (nowMs >= this.askAtMs) this.ask(nowMs);
    return null;
  }

  private ask(nowMs: number): void {
    const { otherNodes, view } = this.services;
    const { leader } = view;
    this.askAtMs = nowMs + this.pauseMs;
    this.pauseMs = Math.min(2 * this.pauseMs, PAUSE_MAX_MS);
    if (leader === null || view.role === 'leader' || this.question?.member.id === leader.id) return;
    this.question = otherNodes.askMember(leader, QUESTION);
  }

  private takeAnswer(): void {
    const answer = this.question?.answer ?? null;
    if (answer === null) return;
    this.question = null;
    const reply = answer === 'down' ? null : unpack(answer);
    const text = reply?.kind === 'verbatim' ? reply.bytes : '';
    if (!/^raft_role:leader/m.test(text)) return;
    const numbers = (field: RegExp) =>
      Array.from(text.matchAll(field), ([, n]) => index(Number(n)));
    this.count(numbers(/^raft_last_index:(\d+)/gm)[0]!, numbers(/,match_index=(\d+)/g));
  }

  private count(leadersLast: Index, matchIndexes: readonly Index[]): void {
    if (this.index === ELSEWHERE) this.index = leadersLast;
    const holders = matchIndexes.filter((match) => match >= this.index).length;
    this.holders = Math.max(this.holders ?? 0, holders);
  }
}
