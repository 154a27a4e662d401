import { copyAll } from '../../../base/long-loops.ts';
import type { Reply } from '../../../base/replies/reply.ts';
import type { CommandSpec } from '../../../protocol/commands/command-table.ts';
import type { Services } from '../../caller/client.ts';
import { AwaitedReply } from '../../requests/awaited-reply.ts';
import type { Deferred } from '../../requests/deferred-reply.ts';
import { catchingUp } from '../../requests/refusals.ts';

const SETTLING_MS = 1000;
const ADMINISTRATION = /^(backup|client|member)\||^transfer$/;
/**
 * Defers an administrative command until this node has applied its log, because a pending entry may
 * take the permission from the user. Replicated commands don't need this: they are checked when
 * they are applied.
 * @param run checks the permission again, and runs the command with a copy of its arguments
 * @returns null if the command can run now
 */
export function deferUntilAclApplied(
  { flags, name }: CommandSpec,
  services: Services,
  args: readonly Uint8Array[],
  run: (args: readonly Uint8Array[]) => Reply | Deferred | null,
): Reply | Deferred | null {
  const { view } = services;
  if (!flags.includes('admin') || !ADMINISTRATION.test(name)) return null;
  if (view.isLoading) return catchingUp(view);
  if (view.isSettled) return null;
  const kept = copyAll(args); // the input buffer will be reused
  return new AwaitedReply(services.now() + SETTLING_MS, (_nowMs, isLate) => {
    if (view.isSettled) return run(kept);
    return isLate ? catchingUp(view) : null;
  });
}
