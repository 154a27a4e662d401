import { bytesOf } from '../../base/bytes/bytes.ts';
import { utf8Decode } from '../../base/bytes/utf8.ts';
import type { NodeId } from '../../base/log/ids.ts';
import { formatDouble } from '../../base/numbers/double.ts';
import type { Reply } from '../../base/replies/reply.ts';
import type { ExplainedStep, Explanation, StepName } from '../../protocol/explain.ts';
import type { NodeView } from '../../replica/node-view.ts';
import { type CommandTrace, type FollowerTrace, NEVER } from './command-trace.ts';

const REPLY_TEXT_MAX = 200;

/**
 * Turns a trace into the result of EXPLAIN.
 * @param endMs when the reply is written
 */
export function explanationOf(trace: CommandTrace, endMs: number, view: NodeView): Explanation {
  const { followers, index, storedMs } = trace;
  const totalUs = Math.max(0, microseconds(endMs - trace.arrivedMs));
  const answered = followers.filter(({ answeredMs }) => answeredMs !== NEVER);
  const holders = new Set(answered.map(({ id }) => id));
  if (storedMs !== NEVER) holders.add(view.self.id);
  return {
    command: trace.command.replace('|', ' ').toUpperCase(),
    reply: trace.reply === null ? null : textOf(trace.reply),
    failed: trace.reply?.kind === 'error',
    arrivedMs: Math.round(view.wallMs - totalUs / 1000),
    leader: view.self.name,
    index,
    totalUs,
    bytes: trace.bytes,
    messages: trace.messagesSent + answered.length,
    fsyncs: holders.size,
    batch: trace.batch,
    steps: new Waterfall(trace, totalUs, view).steps,
    unconfirmed: view.members.filter(({ id }) => !holders.has(id)).map(({ name }) => name),
  };
}

const microseconds = (ms: number): number => Math.round(ms * 1000);

/** Arranges the times of a command as steps. */
class Waterfall {
  private readonly trace: CommandTrace;
  private readonly totalUs: number;
  private readonly view: NodeView;
  readonly steps: ExplainedStep[] = [];
  /** The time at which the next step begins, in µs since the command arrived. */
  private atUs = 0;
  private counts = true;

  constructor(trace: CommandTrace, totalUs: number, view: NodeView) {
    this.trace = trace;
    this.totalUs = totalUs;
    this.view = view;
    this.make();
  }

  private make(): void {
    const { appendedMs, applyingMs, appliedMs, committedBy, followers, sentMs } = this.trace;
    const self = this.view.self.id;
    this.step('queued', self, this.since(appendedMs));
    this.step('appended', self, this.since(sentMs));
    const sentUs = this.atUs;
    // The member that completed the majority is the one that the client has waited for.
    this.replicate(committedBy);
    this.step('quorum', self, this.since(applyingMs));
    this.step('applied', self, this.since(appliedMs));
    this.step('replied', self, this.totalUs);

    this.counts = false;
    for (const id of [self, ...followers.map((follower) => follower.id)]) {
      this.atUs = sentUs;
      if (id !== committedBy) this.replicate(id);
    }
  }

  private since(ms: number): number {
    return microseconds(ms - this.trace.arrivedMs);
  }

  /** Adds a step. Its end is clamped between the previous step and the reply, whatever the clocks
   *  show. */
  private step(name: StepName, node: NodeId, untilUs: number): void {
    const fromUs = this.atUs;
    const toUs = Math.min(this.totalUs, Math.max(fromUs, untilUs));
    this.atUs = toUs;
    const { counts } = this;
    this.steps.push({ name, node: this.nameOf(node), fromUs, toUs, counts });
  }

  /** Adds a step for a wait, unless it is only a microsecond, which is rounding. */
  private wait(node: NodeId, untilUs: number): void {
    if (untilUs > this.atUs + 1) this.step('queued', node, untilUs);
  }

  /** Adds the steps from sending the entry until the leader knew that this member has it on disk. */
  private replicate(id: NodeId): void {
    const { followers, storedMs, syncMs } = this.trace;
    if (id === this.view.self.id) {
      if (storedMs === NEVER) return;
      this.wait(id, this.since(storedMs - syncMs));
      this.step('disk', id, this.since(storedMs));
      return;
    }
    const follower = followers.find((other) => other.id === id);
    if (follower !== undefined && follower.answeredMs !== NEVER) this.follow(follower);
  }

  private follow({ id, sentMs, answeredMs, heldUs, syncUs }: FollowerTrace): void {
    const self = this.view.self.id;
    this.wait(self, this.since(sentMs));
    const answeredUs = this.since(answeredMs);
    const networkUs = answeredUs - this.atUs - heldUs;
    if (heldUs === 0 || networkUs < 0) {
      this.step('follower', id, answeredUs);
      return;
    }
    const arrivedUs = this.atUs + Math.round(networkUs / 2);
    this.step('network', id, arrivedUs);
    this.wait(id, arrivedUs + heldUs - syncUs);
    this.step('disk', id, arrivedUs + heldUs);
    this.step('network', self, answeredUs);
  }

  private nameOf(id: NodeId): string {
    return this.view.members.find((member) => member.id === id)?.name ?? '?';
  }
}

/** A short text of the reply; null for a null reply. */
function textOf(reply: Reply): string | null {
  switch (reply.kind) {
    case 'null':
    case 'null-array':
      return null;
    case 'simple':
    case 'error':
      return reply.text;
    case 'integer':
      return String(reply.value);
    case 'double':
      return formatDouble(reply.value);
    case 'bulk':
    case 'verbatim':
      return shortened(bytesOf(reply.bytes.slice(0, REPLY_TEXT_MAX)), reply.bytes.length);
    case 'blob':
      return shortened(reply.bytes.subarray(0, REPLY_TEXT_MAX), reply.bytes.length);
    case 'array':
    case 'set':
      return `${reply.items.length} items`;
    default:
      return reply.kind;
  }
}

const shortened = (start: Uint8Array, length: number): string =>
  `${utf8Decode(start)}${length > start.length ? `… (${length} bytes)` : ''}`;

/** JSON with only ASCII characters, as a byte string. */
export const asciiJson = (value: unknown): string =>
  JSON.stringify(value).replace(
    /[\x7f-\uffff]/g,
    (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
