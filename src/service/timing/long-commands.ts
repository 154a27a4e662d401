import type { Clock } from '../../platform/clock.ts';
import type { Log } from '../../platform/log.ts';
import { type Address, formatAddress } from '../../platform/network.ts';
import { inAscii, longCommandText } from '../../protocol/long-commands.ts';
import type { LongCommand } from '../../protocol/status.ts';

const KEPT_MS = 10 * 60 * 1000;
const KEPT_MAX = 3;

/**
 * Reports the commands that have blocked this node, in the log and in STATUS. Their readers may lack the
 * permission for a key, so only SLOWLOG has that.
 */
export class LongCommands {
  /** For LATENCY LATEST; null if there was none since the start. */
  latest: { readonly wallMs: number; readonly ms: number; readonly longestMs: number } | null =
    null;
  /** The latest one of each command, script and user, the newest first. */
  private kept: { readonly atMs: number; readonly long: Omit<LongCommand, 'agoMs'> }[] = [];
  private readonly clock: Clock;
  private readonly log: Log;

  constructor(clock: Clock, log: Log) {
    this.clock = clock;
    this.log = log;
  }

  /** @param name as in the table of commands; null if no client of this node has sent it */
  add(
    name: string | null,
    script: string | null,
    durationMs: number,
    userName: string,
    origin: { readonly remote: Address; readonly name: string } | null,
  ): void {
    const command = name?.replace('|', ' ').toUpperCase() ?? null;
    const user = inAscii(userName);
    const long = {
      command,
      script,
      ms: Math.round(durationMs),
      user,
      client: origin?.name || null,
      address: origin && formatAddress(origin.remote),
    };
    const others = this.kept.filter(
      (one) => one.long.command !== command || one.long.script !== script || one.long.user !== user,
    );
    this.kept = [{ atMs: this.clock.now(), long }, ...others].slice(0, KEPT_MAX);
    const longestMs = Math.max(long.ms, this.latest?.longestMs ?? 0);
    this.latest = { wallMs: this.clock.wallMs(), ms: long.ms, longestMs };
    this.log({
      level: 'warn',
      event: 'slow-command',
      message: `${longCommandText('this node', long)}. All other clients had to wait`,
      fields: long,
      change: { about: 'slow-command', state: `${command} ${user}` },
    });
  }

  get recent(): readonly LongCommand[] {
    const nowMs = this.clock.now();
    return this.kept
      .map(({ atMs, long }) => ({ ...long, agoMs: Math.round(nowMs - atMs) }))
      .filter(({ agoMs }) => agoMs < KEPT_MS);
  }
}
