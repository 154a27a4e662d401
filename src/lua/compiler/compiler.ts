import { unreachable } from '../../base/assert.ts';
import {
  FUNCTION_BYTES,
  HEAP,
  type ScriptLimits,
  SHORT_LIST_LENGTH,
  TABLE_BYTES,
  TABLE_ENTRY_BYTES,
  TABLE_ITEM_BYTES,
} from '../limits.ts';
import type { Machine } from '../runtime/machine.ts';
import type { LuaTable } from '../runtime/table.ts';
import {
  type Box,
  isTrue,
  type LuaFunction,
  type LuaValue,
  type LuaValues,
  NOTHING,
} from '../runtime/values.ts';
import type { Block, FunctionBody, Statement } from '../syntax/ast.ts';
import { AssignmentCompiler } from './assignment-compiler.ts';
import { CompiledBlock } from './block.ts';
import { BREAK, type Evaluate, Frame, type Run } from './frame.ts';
import { genericFor, numericFor, repeatLoop, whileLoop } from './loops.ts';
import { siteOf } from './sites.ts';
import { StackFrames } from './stack-frames.ts';

/** The JavaScript frames of a block, with the statement that is running in it. */
const BLOCK_FRAMES = 3;

/**
 * Turns a parsed script into a function.
 * @returns the function, and an estimate of the memory that it takes
 */
export function compileScript(
  body: FunctionBody,
  limits: ScriptLimits,
): { main: LuaFunction; heapBytes: number } {
  const compiler = new Compiler(new StackFrames(limits.countsFrames));
  const main = compiler.script(body);
  return { main, heapBytes: compiler.parts * HEAP.code };
}

type Create = (upvalues: Frame['upvalues']) => LuaFunction;

/** Builds the implicit variable `arg` of a vararg function: a list of the extra arguments, with their
 *  number in the field `n`. */
function argTable(machine: Machine, varargs: LuaValues): LuaTable {
  machine.allocate(TABLE_BYTES + TABLE_ENTRY_BYTES + TABLE_ITEM_BYTES * varargs.length);
  const table = machine.newTable([...varargs]);
  machine.put(table, 'n', varargs.length);
  return table;
}

/** Compiles functions, blocks and control structures. */
class Compiler extends AssignmentCompiler {
  script(body: FunctionBody): LuaFunction {
    return this.creator(body)([]);
  }

  protected override closure(body: FunctionBody): Evaluate {
    const create = this.creator(body);
    const sources = body.upvalues.map(({ source }) => source);
    return ({ machine, upvalues, boxes }) => {
      machine.allocate(FUNCTION_BYTES * (1 + sources.length));
      const own = new Array<Box>(sources.length);
      for (let i = 0; i < own.length; i++) {
        const from = sources[i]!;
        own[i] = typeof from === 'number' ? upvalues[from]! : boxes[from.slot]!;
      }
      return machine.memory.hold(machine.newFunction(create(own), HEAP.function, own));
    };
  }

  /** Compiles a function definition. The result creates a closure of that function from its upvalues. */
  private creator(definition: FunctionBody): Create {
    const { parameters, hasVarargs, arg, slotCount, upvalues, body } = definition;
    const count = parameters.length;
    const variables = arg === null ? parameters : [...parameters, arg.variable];
    const boxed = variables.filter(({ isCaptured }) => isCaptured).map(({ slot }) => slot);
    this.parts += 2 + count + upvalues.length;
    const [block, levels] = this.frames.measure(() => this.block(body));
    const nesting = Math.max(definition.nesting, levels);
    return (own) => (machine, args) => {
      machine.enter(nesting);
      const { memory } = machine;
      const { mark } = memory;
      machine.holdList(args);
      machine.copyValues(count);
      const locals = new Array<LuaValue>(slotCount);
      for (let i = 0; i < count; i++) locals[i] = args[i];
      const varargs = hasVarargs ? args.slice(count) : NOTHING;
      if (arg?.isTable) locals[count] = argTable(machine, varargs);
      const frame = new Frame(machine, locals, own, varargs);
      for (let i = 0; i < boxed.length; i++) frame.boxes[boxed[i]!] = { value: locals[boxed[i]!] };
      memory.holdAll(frame);
      const results = block.run(frame);
      memory.release(mark);
      machine.leave(nesting);
      return results ?? NOTHING;
    };
  }

  private block(block: Block): CompiledBlock {
    const { statementParts } = this;
    this.frames.enter(BLOCK_FRAMES);
    const [statements, cost] = this.priced(() => block.map((each) => this.wholeStatement(each)));
    this.frames.leave(BLOCK_FRAMES);
    this.statementParts = statementParts;
    this.parts++;
    return new CompiledBlock(statements, cost);
  }

  /** Compiles a statement. A long one reserves memory for the values of its parts while it runs, because
   *  a recursion needs that memory again at each level. */
  private wholeStatement(statement: Statement): Run {
    this.statementParts = 0;
    this.addParts(1);
    const run = this.statement(statement);
    if (this.statementParts <= SHORT_LIST_LENGTH) return run;
    const bytes = this.statementParts * HEAP.listValue;
    return (frame) => {
      frame.machine.memory.reserve(bytes);
      return run(frame);
    };
  }

  /** Compiles code that counts its steps separately from the block around it, such as a loop's body. */
  private priced<T>(compile: () => T): [result: T, cost: number] {
    const outside = this.cost;
    this.cost = 1;
    const result = compile();
    const { cost } = this;
    this.cost = outside;
    return [result, cost];
  }

  private statement(statement: Statement): Run {
    this.cost++;
    switch (statement.kind) {
      case 'local':
        return this.local(statement);
      case 'local function':
        return this.localFunction(statement);
      case 'assignment':
        return this.assignment(statement);
      case 'call statement':
        return this.call(statement.call, 'none');
      case 'return':
        return this.values(statement.values);
      case 'break':
        return () => BREAK;
      case 'do': {
        const block = this.block(statement.body);
        return (frame) => block.run(frame);
      }
      case 'if':
        return this.if(statement);
      default:
        return this.loop(statement);
    }
  }

  private if({ branches, otherwise }: Statement & { kind: 'if' }): Run {
    const compiled = branches.map(({ condition, body }) => ({
      condition: this.expression(condition),
      body: this.block(body),
    }));
    const rest = this.block(otherwise);
    return (frame) => {
      let at = 0;
      while (at < compiled.length && !isTrue(compiled[at]!.condition(frame))) at++;
      return (at < compiled.length ? compiled[at]!.body : rest).run(frame);
    };
  }

  private loop(statement: Statement & { kind: 'while' | 'repeat' | `${string} for` }): Run {
    const body = this.block(statement.body);
    switch (statement.kind) {
      case 'while':
        return whileLoop(...this.priced(() => this.expression(statement.condition)), body);
      case 'repeat':
        return repeatLoop(body, ...this.priced(() => this.expression(statement.condition)));
      case 'numeric for': {
        const range = {
          start: this.expression(statement.start),
          limit: this.expression(statement.limit),
          step: this.expression(statement.step),
        };
        return numericFor(statement.variable, range, body, statement.line);
      }
      case 'generic for': {
        const values = this.values(statement.values);
        return genericFor(statement.variables, values, body, siteOf(statement.line));
      }
      default:
        return unreachable(statement);
    }
  }
}
