import { usageError } from '../../src/nodejs/exit.ts';

/** The numbers of an option like `1000,10000`. @throws CliError unless they increase. */
export function growing(list: string, option: string): readonly number[] {
  const numbers = list.split(',').map(Number);
  const isGrowing = numbers.every((value, i) => value > (numbers[i - 1] ?? 0) && value <= 1e9);
  if (isGrowing && numbers.every(Number.isInteger)) return numbers;
  throw usageError(`${option} must be increasing whole numbers, like 1000,10000, not ${list}`);
}
