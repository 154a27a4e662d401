import type { Outcome } from '../../client/outcome.ts';
import { respText } from '../reference/command-text.ts';

const NOT_APPENDED =
  /^(ERR .* needs feature level \d+: |EXECABORT |NOPERM |NOAUTH |WRONGPASS |MISCONF )/;

/**
 * Converts an outcome to the form that the judges see, in which some errors mean "never applied". A
 * cluster with an old member refuses new commands, and transactions with them. It also refuses commands
 * that the user has no permission for, and those that need space on full disks.
 */
export function judgedOutcome(outcome: Outcome): Outcome {
  if (outcome.kind !== 'refused' || !NOT_APPENDED.test(outcome.text)) return outcome;
  return { kind: 'unavailable', reason: outcome.text };
}

/** The reply, or an error of the state machine; '' if the outcome is unknown or nothing was applied. */
export function outcomeText(outcome: Outcome): string {
  if (outcome.kind === 'reply') return respText(outcome.value);
  return outcome.kind === 'refused' ? `-${outcome.text}` : '';
}
