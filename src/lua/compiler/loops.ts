import { callHandlerOf, type Site, toNumber } from '../runtime/operations.ts';
import { isTrue, type LuaValue } from '../runtime/values.ts';
import type { Variable } from '../syntax/ast.ts';
import type { CompiledBlock } from './block.ts';
import { BREAK, type Evaluate, type EvaluateAll, type Frame, type Run } from './frame.ts';

/**
 * Builds a `while` loop.
 * @param cost the steps that one evaluation of the condition costs
 */
export function whileLoop(condition: Evaluate, cost: number, body: CompiledBlock): Run {
  return (frame) => {
    const { memory } = frame.machine;
    for (const { mark } = memory; ; memory.release(mark)) {
      frame.machine.step(cost);
      if (!isTrue(condition(frame))) return undefined;
      const completion = body.run(frame);
      if (completion !== undefined) return completion === BREAK ? undefined : completion;
    }
  };
}

/**
 * Builds a `repeat … until` loop.
 * @param cost the steps that one evaluation of the condition costs
 */
export function repeatLoop(body: CompiledBlock, condition: Evaluate, cost: number): Run {
  return (frame) => {
    const { memory } = frame.machine;
    for (const { mark } = memory; ; memory.release(mark)) {
      const completion = body.run(frame);
      if (completion !== undefined) return completion === BREAK ? undefined : completion;
      frame.machine.step(cost);
      if (isTrue(condition(frame))) return undefined;
    }
  };
}

export interface Range {
  readonly start: Evaluate;
  readonly limit: Evaluate;
  readonly step: Evaluate;
}

export function numericFor(
  variable: Variable,
  range: Range,
  body: CompiledBlock,
  line: number,
): Run {
  const bound = (frame: Frame, value: LuaValue, name: string): number => {
    const number = toNumber(frame.machine, value);
    if (number !== undefined) return number;
    frame.machine.goTo(line);
    throw frame.machine.error(`'for' ${name} must be a number`);
  };
  return (frame) => {
    const [first, last, by] = [range.start(frame), range.limit(frame), range.step(frame)];
    const start = bound(frame, first, 'initial value');
    const limit = bound(frame, last, 'limit');
    const step = bound(frame, by, 'step');
    for (let i = start; step > 0 ? i <= limit : i >= limit; i += step) {
      frame.declare(variable, i);
      const completion = body.run(frame);
      if (completion !== undefined) return completion === BREAK ? undefined : completion;
    }
    return undefined;
  };
}

/**
 * Builds a `for … in` loop.
 * @param values yields the iterator, its state, and its first control value
 */
export function genericFor(
  variables: readonly Variable[],
  values: EvaluateAll,
  body: CompiledBlock,
  site: Site,
): Run {
  return (frame) => {
    const { machine } = frame;
    const { memory } = machine;
    const given = values(frame);
    machine.holdList(given);
    const [iterator, state, first] = given;
    const next = typeof iterator === 'function' ? iterator : callHandlerOf(machine, iterator, site);
    let control = first;
    for (const { mark } = memory; ; memory.release(mark)) {
      machine.goTo(site.line);
      const results = next(machine, [state, control]);
      control = results[0];
      if (control === undefined) return undefined;
      machine.holdList(results);
      machine.copyValues(variables.length);
      for (let i = 0; i < variables.length; i++) frame.declare(variables[i]!, results[i]);
      const completion = body.run(frame);
      if (completion !== undefined) return completion === BREAK ? undefined : completion;
    }
  };
}
