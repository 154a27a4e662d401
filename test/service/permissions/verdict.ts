/** What a client gets: the command runs, it is refused, or it runs and hides the data of others. */
export type Verdict = 'yes' | 'filtered' | 'NOPERM' | 'NOAUTH';

/** STATUS names the errors of other clients. */
const REFUSAL = /(?<!"code":"|above all )\b(NOAUTH|NOPERM)\b/;

export const verdictOf = (reply: string): Verdict =>
  (REFUSAL.exec(reply)?.[0] as Verdict | undefined) ?? 'yes';

/** One line of the table. */
export interface Row {
  readonly title: string;
  /** The entrances besides a plain request. */
  readonly entrances: readonly string[];
  /** For each role: with the prefix of the limited users, and with another one if the line has any. */
  readonly verdicts: readonly (readonly Verdict[])[];
}
