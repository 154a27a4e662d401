import { Prng } from '../../../src/base/prng.ts';
import type { RequestWords } from '../../../src/protocol/resp/request-writer.ts';
import type { Inputs } from '../inputs.ts';
import { times } from './case.ts';

/** What differs between the requests of a case. */
interface Draw {
  /** The numbers of two random elements. */
  readonly i: number;
  readonly j: number;
  /** Higher than in any earlier request, and than the number of any element. */
  readonly unused: number;
}

const MANY_MAX = 100;

const many = ({ elements }: Inputs, words: (i: number) => RequestWords): RequestWords =>
  times(Math.min(elements, MANY_MAX), words).flat();

/** Placeholders that stand for whole words. */
const WORDS: Readonly<Record<string, (inputs: Inputs) => RequestWords>> = {
  '{value}': ({ value }) => [value],
  '{other}': ({ other }) => [other],
  '{keys}': (inputs) => many(inputs, (i) => [`key:${i}`]),
  '{keys+values}': (inputs) => many(inputs, (i) => [`key:${i}`, inputs.value]),
  '{members}': (inputs) => many(inputs, (i) => [inputs.member(i)]),
  '{scores+members}': (inputs) => many(inputs, (i) => [`${i}`, inputs.member(i)]),
};

/** Placeholders that may stand within a word. */
const PARTS: Readonly<Record<string, (inputs: Inputs, draw: Draw) => string | number>> = {
  '{i}': (_, { i }) => i,
  '{j}': (_, { j }) => j,
  '{new}': (_, { unused }) => unused,
  '{member}': (inputs, { i }) => inputs.member(i),
  '{member2}': (inputs, { j }) => inputs.member(j),
  '{elements}': ({ elements }) => elements,
  '{byte}': ({ value }, { unused }) => (unused * 7919) % (value.length - 8),
  '{bit}': ({ value }, { unused }) => (unused * 7919) % (8 * (value.length - 8)),
};

const PART = new RegExp(Object.keys(PARTS).join('|').replace(/[{}]/g, '\\$&'), 'g');

/** The words of each command. Single quotes keep spaces and semicolons within a word. */
export function wordsOf(commands: string): string[][] {
  const all: string[][] = [[]];
  for (const [word, quoted] of commands.matchAll(/'([^']*)'|;|[^\s;]+/g)) {
    if (word === ';') all.push([]);
    else all.at(-1)!.push(quoted ?? word);
  }
  return all;
}

/** Makes the requests of a case. Each side gets the same requests. */
export function requestsOf(commands: string, inputs: Inputs): () => RequestWords[] {
  const random = new Prng(inputs.seed);
  let unused = 1_000_000;
  const makers = wordsOf(commands).map((words) => words.map((word) => makerOf(word, inputs)));
  return () => {
    const { elements } = inputs;
    const draw = { i: random.below(elements), j: random.below(elements), unused: unused++ };
    return makers.map((command) => command.flatMap((make) => make(draw)));
  };
}

function makerOf(word: string, inputs: Inputs): (draw: Draw) => RequestWords | string {
  const fixed = WORDS[word]?.(inputs) ?? (word.search(PART) < 0 ? word : null);
  if (fixed !== null) return () => fixed;
  return (draw) => word.replace(PART, (name) => `${PARTS[name]!(inputs, draw)}`);
}
