import type { NodeId } from '../../base/log/ids.ts';
import type { Member } from '../../raft/configuration.ts';
import type { MemberContext } from './member-connection.ts';

/**
 * Notices that a follower can't forward, although it hears its leader. Only connections that fail to open
 * count, so a slow request or an overloaded leader is not an error. They must fail for as long as a
 * command would wait, which outlasts the replacement of a dead leader.
 */
export class ForwardingErrors {
  private readonly context: MemberContext;
  /** The member to which no connection has opened since `sinceMs`; null: the last one has opened. */
  private failing: NodeId | null = null;
  private sinceMs = 0;
  private reported: string | null = null;

  constructor(context: MemberContext) {
    this.context = context;
  }

  /** Why this node can't forward to the current leader; null if it can, or hasn't tried. */
  get text(): string | null {
    return this.failing === this.context.view.leader?.id ? this.reported : null;
  }

  failed(member: Member, reason: string): void {
    const { options, view } = this.context;
    const nowMs = options.clock.now();
    if (member.id !== this.failing || member.id !== view.leader?.id) {
      this.failing = member.id;
      this.sinceMs = nowMs;
      this.reported = null;
    }
    const sinceMs = Math.max(this.sinceMs, view.progressAtMs);
    if (nowMs < sinceMs + options.requestTiming.electionWaitMs) return;
    const { host, name, port } = member;
    const text = `${view.self.name} can't forward to the leader, ${name} at ${host}:${port}: ${reason}`;
    if (text !== this.reported) this.log('warn', text, reason);
    this.reported = text;
  }

  opened({ name }: Member): void {
    if (this.reported !== null) this.log('info', `Forwards to the leader, ${name}, again`, 'works');
    this.failing = null;
    this.reported = null;
  }

  private log(level: 'info' | 'warn', message: string, state: string): void {
    const change = { about: 'forwarding', state };
    this.context.options.log({ level, event: 'forwarding', message, fields: {}, change });
  }
}
