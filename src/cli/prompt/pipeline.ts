import type { PendingCall } from '../../client/calls/answer.ts';
import type { Argument, Client, CommandOptions } from '../../client/client.ts';
import type { Timer } from '../../platform/clock.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';

/**
 * Sends commands without waiting for earlier replies, and treats them as if each had waited. All run in
 * the order of their calls, whatever their keys, and no write overtakes a command that is refused for a
 * moment. A command's timeout begins when the earlier ones have ended, so an outage fails one per
 * timeout, and not all that are in flight.
 */
export class Pipeline {
  private readonly client: Client;
  private readonly timeoutMs: number;
  /** The pending calls, oldest first. */
  private readonly calls = new Set<PendingCall>();
  /** When the oldest call times out. */
  private dueAtMs = 0;
  private timer: Timer | null = null;

  constructor(client: Client, timeoutMs: number) {
    this.client = client;
    this.timeoutMs = timeoutMs;
  }

  /** Like `Client.command`, but the arguments must not change afterwards. */
  async command(args: readonly Argument[], options: CommandOptions = {}): Promise<RespValue> {
    let own: PendingCall | null = null;
    const answer = await this.client.ask(args, {
      ...options,
      deadlineMs: (this.calls.size + 1) * this.timeoutMs,
      ownsBytes: true,
      orderedAs: 'pipeline',
      onPending: (call) => {
        if (call !== null) this.calls.add(call);
        else if (own !== null) this.ended(own);
        own = call;
      },
    });
    return answer.take().value;
  }

  private ended(call: PendingCall): void {
    this.calls.delete(call);
    this.dueAtMs = this.client.transport.clock.now() + this.timeoutMs;
    const [oldest] = this.calls;
    // A command that wasn't sent yet times out by itself just before, because it can tell the reason.
    oldest?.endBy?.(this.dueAtMs - 1);
    if (oldest !== undefined) this.watch();
    else {
      this.timer?.cancel();
      this.timer = null;
    }
  }

  private watch(): void {
    const { clock } = this.client.transport;
    this.timer ??= clock.timer(this.dueAtMs, () => {
      const [oldest] = this.calls;
      this.timer = null;
      if (clock.now() < this.dueAtMs) this.watch();
      else oldest?.giveUp(`the cluster didn't answer within ${this.timeoutMs} ms`);
    });
  }
}
