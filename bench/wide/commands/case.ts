import type { Inputs, Size } from '../inputs.ts';

/** How the commands of a case are sent. */
export const FORMS = ['pipelined', 'alone', 'MULTI', 'script'] as const;
export type Form = (typeof FORMS)[number];

/**
 * One request: commands that are separated by `;`, with the placeholders of template.ts. It leaves the
 * size of the data as it was, so many writes come with the command that takes them back.
 */
export interface Case {
  readonly commands: string;
  /** The same job in Redis's commands, if they differ. */
  readonly redis?: string;
  /** Stands for commands that are too long to show. */
  readonly title?: string;
  /** The replies describe the server, so their lengths aren't compared. */
  readonly repliesDiffer?: boolean;
  /** A server refuses the commands in a pipeline. */
  readonly isOnlyAlone?: boolean;
}

/** Cases that work on the same data. */
export interface Family {
  readonly sizes: readonly Size[];
  /** The commands that create the data. */
  fill(inputs: Inputs): readonly (readonly (string | Uint8Array)[])[];
  readonly cases: readonly (Case | string)[];
}

export const caseOf = (one: Case | string): Case =>
  typeof one === 'string' ? { commands: one } : one;

export const differing = (...all: readonly string[]): Case[] =>
  all.map((commands) => ({ commands, repliesDiffer: true }));

export const times = <T>(count: number, make: (i: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => make(i));

const ELEMENTS_PER_COMMAND = 500;

/** Commands that add many elements. @param command such as `SADD key` */
export const adding = (
  command: string,
  count: number,
  element: (i: number) => readonly (string | Uint8Array)[],
): (string | Uint8Array)[][] =>
  times(Math.ceil(count / ELEMENTS_PER_COMMAND), (batch) => {
    const from = batch * ELEMENTS_PER_COMMAND;
    const elements = times(Math.min(ELEMENTS_PER_COMMAND, count - from), (i) => element(from + i));
    return [...command.split(' '), ...elements.flat()];
  });
