import { childOf, differences, type Name, put, type Tree, treeOf } from './tree.ts';

/** Applies the schema to JSON. It throws or rejects if the value is invalid. */
export type Parse = (text: string) => unknown;

export const REJECTED: unique symbol = Symbol('rejected');
export type Reading = Tree | typeof REJECTED;

/** Replaces a field or item of an object or list; without a holder, the whole input. */
export type Edit = readonly [holder: Tree, name: Name, part: Tree];

/** Runs a schema on variants of one input. A schema can't be inspected, so only this shows what it does. */
export class Probe {
  private readonly parse: Parse;
  private readonly input: Tree;
  private readonly output: Tree;
  /** The paths that differ even for the same input, such as random ids and the time. */
  private unsteady: ReadonlySet<string> | null = null;

  constructor(parse: Parse, input: Tree, output: Tree) {
    this.parse = parse;
    this.input = input;
    this.output = output;
  }

  async read(edits: readonly Edit[]): Promise<Reading> {
    try {
      return treeOf(await this.parse(this.textWith(edits)));
    } catch {
      return REJECTED;
    }
  }

  /** The paths of the output that these edits change; null if the schema rejects them. */
  async effectOf(edits: readonly Edit[]): Promise<readonly string[] | null> {
    const paths = await this.changedBy(edits);
    if (paths === null || paths.length === 0) return paths;
    this.unsteady ??= new Set(await this.changedBy([]));
    return paths.filter((path) => !this.unsteady!.has(path));
  }

  async ignores(edits: readonly Edit[]): Promise<boolean> {
    return (await this.effectOf(edits))?.length === 0;
  }

  private async changedBy(edits: readonly Edit[]): Promise<string[] | null> {
    const read = await this.read(edits);
    return read === REJECTED ? null : differences(this.output, read);
  }

  /** Edits the input in place and undoes that, which is much cheaper than a copy. */
  private textWith(edits: readonly Edit[]): string {
    const whole = edits.find(([holder]) => holder === undefined);
    if (whole !== undefined) return JSON.stringify(whole[2]);
    const undo = edits.map(([holder, name]): Edit => [holder, name, childOf(holder, name)]);
    try {
      for (const [holder, name, part] of edits) put(holder as object, name, part);
      return JSON.stringify(this.input);
    } finally {
      for (const [holder, name, part] of undo) put(holder as object, name, part);
    }
  }
}

export const replaceAll = (input: Tree): readonly Edit[] => [[undefined, '', input]];
