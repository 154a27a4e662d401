import { childOf, groupBy, isBranch, isFields, type Tree, textOf } from './tree.ts';

/* A schema can sort and filter a list, so an item of its output may have another index in its input. */

export interface Pairing {
  /** For each item of the output, its index in the input; undefined if that is unknown. */
  readonly indexes: readonly (number | undefined)[];
  /** Whether some objects were paired only by their order. */
  readonly assumesOrder: boolean;
}

/**
 * Finds the input for each item of a schema's output, by the fields that the schema has left alone.
 * @param keepsOrder whether items that these fields don't tell apart are paired in their order
 */
export function pairItems(output: Tree[], input: Tree[], keepsOrder = true): Pairing {
  const isWhole = output.length === input.length;
  const inOrder = output.map((_, at) => at);
  if (isWhole && output.every((item, at) => isPartOf(item, input[at])))
    return { indexes: inOrder, assumesOrder: false };
  const columns = columnsOf(output.find(isBranch));
  const isKey = (column: Column) =>
    output.every((item, at) => column(item) === column(input[at])) &&
    new Set(output.map(column)).size === output.length;
  if (isWhole && columns.some(isKey)) return { indexes: inOrder, assumesOrder: false };

  const untouched = columns.filter((column) => {
    const left = groupBy(input, (item) => textOf(column(item)));
    return output.every((item) => left.get(textOf(column(item)))?.pop() !== undefined);
  });
  const markOf = (item: Tree) => textOf(untouched.map((column) => column(item)));
  const inputs = groupBy(input.keys(), (at) => markOf(input[at]));
  const indexes: (number | undefined)[] = output.map(() => undefined);
  let assumesOrder = false;
  for (const [mark, group] of groupBy(inOrder, (at) => markOf(output[at]))) {
    const found = inputs.get(mark) ?? [];
    if (found.length !== group.length || (group.length > 1 && !keepsOrder)) continue;
    assumesOrder ||= group.length > 1 && isBranch(output[group[0]!]);
    for (const [i, at] of group.entries()) indexes[at] = found[i];
  }
  return { indexes, assumesOrder };
}

/** Reads the same plain value from each item. */
type Column = (item: Tree) => Tree;

function columnsOf(sample: Tree, parent: Column = (item) => item): Column[] {
  if (!isFields(sample)) return [parent];
  return Object.entries(sample).flatMap(([name, field]) =>
    columnsOf(field, (item) => childOf(parent(item), name)),
  );
}

/** Whether the output is the input, apart from stripped fields. */
function isPartOf(output: Tree, input: Tree): boolean {
  if (!isBranch(output) || !isBranch(input)) return output === input;
  for (const name in output)
    if (!isPartOf(output[name as never], input[name as never])) return false;
  return true;
}
