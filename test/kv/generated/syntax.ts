import type { Prng } from '../../../src/base/prng.ts';

/* Reads the syntax of a command, in the notation of Redis's manual, and draws sentences from it. */

type Sequence = readonly Term[];
type Term = string | Group;

/** `[a | b c ...]` or `<a | b c>`. */
interface Group {
  readonly choices: readonly Sequence[];
  readonly isOptional: boolean;
  readonly repeats: boolean;
}

/** A word that stands for a value, such as `key`. The others are sent as they are. */
export const isOperand = (word: string): boolean => /^[a-z]/.test(word);

export function parseSyntax(syntax: string): Sequence {
  const tokens = syntax.match(/[[\]<>|]|[^\s[\]<>|]+/g)!;
  const group = (closing: string | undefined): Group => {
    const choices: Term[][] = [[]];
    let repeats = false;
    for (let token = tokens.shift(); token !== closing; token = tokens.shift()) {
      if (token === undefined || token === ']' || token === '>') {
        throw new Error(`unbalanced brackets in ${syntax}`);
      }
      if (token === '|') choices.push([]);
      else if (token === '...') repeats = true;
      else if (token === '[' || token === '<')
        choices.at(-1)!.push(group(token === '[' ? ']' : '>'));
      else choices.at(-1)!.push(token);
    }
    return { choices, isOptional: closing === ']', repeats };
  };
  return group(undefined).choices[0]!;
}

export const pick = <T>(random: Prng, items: readonly T[]): T => items[random.below(items.length)]!;

/**
 * The words of one sentence, with the names of its operands.
 * @param repeats how often each list repeats. Lists often have to be equally long, as keys and weights.
 */
export function drawWords(terms: Sequence, random: Prng, repeats: number): string[] {
  // Several options together are often an error, so some sentences have few.
  const optionChance = pick(random, [0.15, 0.5, 0.85]);
  const draw = (sequence: Sequence): string[] =>
    sequence.flatMap((term) => {
      if (typeof term === 'string') return [term];
      const isLeftOut = term.isOptional && !random.chance(optionChance);
      const length = term.repeats ? repeats : isLeftOut ? 0 : 1;
      return Array.from({ length }, () => draw(pick(random, term.choices))).flat();
    });
  return draw(terms);
}
