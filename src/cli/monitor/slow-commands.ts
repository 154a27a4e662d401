import { longCommandText } from '../../protocol/long-commands.ts';
import type { LongCommand } from '../../protocol/status.ts';

export interface SlowCommand extends LongCommand {
  readonly node: string;
}

/** The newest first. Every member applies a slow write. If one of them knows its program, the others are
 *  left out. */
export function distinctSlowCommands(all: readonly SlowCommand[]): readonly SlowCommand[] {
  const isKnown = (user: string) => all.some((long) => long.user === user && long.command !== null);
  return all
    .filter(({ command, user }) => command !== null || !isKnown(user))
    .sort((a, b) => a.agoMs - b.agoMs);
}

export const slowCommandLine = (long: SlowCommand): string =>
  `${longCommandText(long.node, long)}, ${Math.round(long.agoMs / 1000)} s ago.`;
