import { isSmallEdit } from '../memory/edit-undo.ts';
import type { ValueEdit } from '../memory/value-edit.ts';
import type { ReplicatedState } from '../replicated-state.ts';
import { LOAN_BYTES, type Loan } from './loans.ts';

/* When keys lend their values to the history, and when they recall them (loans.ts). */

/** Whether the history borrows the value after an edit, because that takes less room than a copy. */
export const isLent = ({ rules }: ReplicatedState, edit: ValueEdit): boolean =>
  rules.editsCostTheirSize && isSmallEdit(edit, edit.length, LOAN_BYTES);

/** Must precede every change of a lent value that the history can't take back. */
export function recall({ databases, parts, work }: ReplicatedState, loan: Loan): void {
  work.measureBytes(parts.history.recall(loan, databases.lender(loan.database, loan.serial)));
}

/** Must precede a flush. @param database null for all */
export function recallAll(state: ReplicatedState, database: number | null): void {
  const { loans } = state.parts.history;
  if (loans.hasOpen) for (const loan of loans.openIn(database)) recall(state, loan);
}
