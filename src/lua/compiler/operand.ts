import type { LuaValue } from '../runtime/values.ts';
import type { Evaluate, Frame } from './frame.ts';

type Source = 'constant' | 'local' | 'captured' | 'upvalue';

/** A constant or a variable. V8 can inline `read`, unlike a closure that differs between expressions. */
export class Leaf {
  private readonly source: Source;
  private readonly slot: number;
  private readonly constant: LuaValue;

  constructor(source: Source, slot: number, constant?: LuaValue) {
    this.source = source;
    this.slot = slot;
    this.constant = constant;
  }

  read(frame: Frame): LuaValue {
    const { source } = this;
    if (source === 'constant') return this.constant;
    if (source === 'local') return frame.locals[this.slot];
    const boxes = source === 'captured' ? frame.boxes : frame.upvalues;
    return frame.machine.memory.hold(boxes[this.slot]!.value);
  }

  toClosure(): Evaluate {
    const { constant, slot, source } = this;
    if (source === 'constant') return () => constant;
    return source === 'local' ? (frame) => frame.locals[slot] : (frame) => this.read(frame);
  }
}

/**
 * An expression in a place that usually has a leaf, such as an argument. Each user tests the type itself:
 * a shared function would add a JavaScript frame to every level of nesting, and `callDepthMax` levels
 * must fit on the stack.
 */
export type Operand = Leaf | Evaluate;
