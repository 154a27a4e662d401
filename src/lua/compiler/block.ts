import type { LuaValues } from '../runtime/values.ts';
import type { Frame, Run } from './frame.ts';

/** A compiled block. The steps of all its statements are charged when it starts. */
export class CompiledBlock {
  private readonly statements: readonly Run[];
  private readonly steps: number;

  constructor(statements: readonly Run[], steps: number) {
    this.statements = statements;
    this.steps = steps;
  }

  /** @returns undefined, BREAK, or the values of `return` */
  run(frame: Frame): LuaValues | undefined {
    const { statements } = this;
    const { machine } = frame;
    const { memory } = machine;
    const { mark } = memory;
    machine.step(this.steps);
    memory.countIfDue();
    for (let i = 0; i < statements.length; i++) {
      const completion = statements[i]!(frame);
      if (completion !== undefined) return completion;
      memory.release(mark);
      memory.countIfDue();
    }
    return undefined;
  }
}
