import type { SkipReport } from '../../backup/replay/skip.ts';
import { counted, linesText } from '../../base/texts.ts';

/** A line for each entry that was left out, and for each one whose outcome has changed. */
export const skipDetails = ({ changed, leftOut }: SkipReport): readonly string[] => [
  ...leftOut.map((what) => `left out ${what}`),
  ...changed,
];

/** Says how the data differs from what clients were told. Empty if no later command is affected. */
export function skipVerdict({
  changed,
  changedCount,
  unknownCount,
  whyUnknown,
}: SkipReport): readonly string[] {
  const lines: string[] = [];
  if (changedCount > 0) {
    const named =
      changed.length < changedCount ? ` The first ${changed.length} are named above.` : '';
    lines.push(
      `The outcome of ${counted(changedCount, 'later command')} differs from what clients were told.${named}`,
      "To see what one had written: dkvs history --prefix '' --since INDEX --until INDEX",
    );
  }
  if (unknownCount > 0) {
    lines.push(
      `It can't be known whether the outcome of ${counted(unknownCount, 'later command')} has changed, because`,
      `${whyUnknown}.`,
      'If no node got past the skipped entries, no later command was acknowledged.',
    );
  }
  return lines;
}

export const skipText = (report: SkipReport): string =>
  linesText([...skipDetails(report), ...skipVerdict(report)]);
