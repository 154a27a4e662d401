import { unreachable } from '../../base/assert.ts';
import {
  FUNCTION_BYTES,
  HEAP,
  SHORT_LIST_LENGTH,
  TABLE_BYTES,
  TABLE_ENTRY_BYTES,
  TABLE_ITEM_BYTES,
} from '../limits.ts';
import type { Machine } from '../runtime/machine.ts';
import type { LuaTable } from '../runtime/table.ts';
import {
  isTrue,
  type LuaFunction,
  type LuaValue,
  type LuaValues,
  NOTHING,
} from '../runtime/values.ts';
import type { Block, FunctionBody, Statement } from '../syntax/ast.ts';
import { AssignmentCompiler, declaration } from './assignment-compiler.ts';
import { BREAK, type Evaluate, Frame, type Run } from './frame.ts';
import { genericFor, numericFor, repeatLoop, whileLoop } from './loops.ts';
import { siteOf } from './sites.ts';

/**
 * Turns a parsed script into a function.
 * @returns the function, and an estimate of the memory that it takes
 */
export function compileScript(body: FunctionBody): { main: LuaFunction; heapBytes: number } {
  const compiler = new Compiler();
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
      const own = sources.map((from) =>
        typeof from === 'number' ? upvalues[from]! : boxes[from.slot]!,
      );
      return machine.memory.hold(machine.newFunction(create(own), HEAP.function, own));
    };
  }

  /** Compiles a function definition. The result creates a closure of that function from its upvalues. */
  private creator({ parameters, hasVarargs, arg, nesting, upvalues, body }: FunctionBody): Create {
    const count = parameters.length;
    const variables = arg === null ? parameters : [...parameters, arg.variable];
    const boxed = variables.filter(({ isCaptured }) => isCaptured).map(({ slot }) => slot);
    this.parts += 2 + count + upvalues.length;
    const run = this.block(body);
    return (own) => (machine, args) => {
      machine.enter(nesting);
      const { memory } = machine;
      const { mark } = memory;
      machine.holdList(args);
      machine.copyValues(count);
      const locals: LuaValue[] = [];
      for (let i = 0; i < count; i++) locals.push(args[i]);
      const varargs = hasVarargs ? args.slice(count) : NOTHING;
      if (arg !== null) locals.push(arg.isTable ? argTable(machine, varargs) : undefined);
      const frame = new Frame(machine, locals, own, varargs);
      for (const slot of boxed) frame.boxes[slot] = { value: locals[slot] };
      memory.holdAll(frame);
      const results = run(frame);
      memory.release(mark);
      machine.leave(nesting);
      return results ?? NOTHING;
    };
  }

  /** Compiles a block. The steps of all its statements are charged to the script's budget when the block
   *  starts. */
  private block(block: Block): Run {
    const { statementParts } = this;
    const [statements, cost] = this.priced(() => block.map((each) => this.wholeStatement(each)));
    this.statementParts = statementParts;
    this.parts++;
    return (frame) => {
      const { machine } = frame;
      const { memory } = machine;
      const { mark } = memory;
      machine.step(cost);
      memory.countIfDue();
      for (let i = 0; i < statements.length; i++) {
        const completion = statements[i]!(frame);
        if (completion !== undefined) return completion;
        memory.release(mark);
        memory.countIfDue();
      }
      return undefined;
    };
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
      case 'call statement': {
        const call = this.call(statement.call);
        return (frame) => {
          call(frame);
          return undefined;
        };
      }
      case 'return':
        return this.values(statement.values);
      case 'break':
        return () => BREAK;
      case 'do':
        return this.block(statement.body);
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
      for (const { condition, body } of compiled) if (isTrue(condition(frame))) return body(frame);
      return rest(frame);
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
        return numericFor(declaration(statement.variable), range, body, statement.line);
      }
      case 'generic for': {
        const values = this.values(statement.values);
        const declare = statement.variables.map(declaration);
        return genericFor(declare, values, body, siteOf(statement.line));
      }
      default:
        return unreachable(statement);
    }
  }
}
