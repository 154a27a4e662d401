import { missingRightIn } from '../../kv/access/refusal.ts';

/** Rewords an error reply about a missing permission, as in `Not allowed: app lacks the right to STATUS.`
 *  Other replies are returned unchanged. */
export function accessProblem(reply: string): string {
  const missing = missingRightIn(reply);
  if (missing === null) return reply;
  const { user, command } = missing;
  return `Not allowed: ${user} lacks the right to ${command.toUpperCase().replace('|', ' ')}.`;
}
