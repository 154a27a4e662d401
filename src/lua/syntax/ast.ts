/** A local variable or parameter. Each function numbers its own variables. */
export interface Variable {
  readonly name: string;
  /** The variable's index in the frame of its function. */
  readonly slot: number;
  /** Whether an inner function uses the variable. The parser knows that only at the end of the scope. */
  isCaptured: boolean;
}

/** A variable of an outer function that a function uses. It says where to find the variable when the
 *  closure is created. */
export interface Upvalue {
  readonly name: string;
  /** A local variable of the function around it, or the index of an upvalue there. */
  readonly source: Variable | number;
}

export interface FunctionBody {
  readonly parameters: readonly Variable[];
  readonly hasVarargs: boolean;
  /** The implicit variable `arg` of a vararg function, which is Lua's old form of `...`; null if there is
   *  none. It holds a table of the extra arguments, or nil if the function uses `...` itself. */
  readonly arg: { readonly variable: Variable; readonly isTable: boolean } | null;
  /** The number of slots that the function's variables use. */
  readonly slotCount: number;
  readonly upvalues: readonly Upvalue[];
  readonly body: Block;
  /** How deeply the function's syntax is nested. A call is charged at least this call depth. */
  readonly nesting: number;
}

export type Block = readonly Statement[];

export type BinaryOperator = ArithmeticOperator | ComparisonOperator | '..' | 'and' | 'or';
type ArithmeticOperator = '+' | '-' | '*' | '/' | '%' | '^';
type ComparisonOperator = '==' | '~=' | '<' | '<=' | '>' | '>=';
export type UnaryOperator = '-' | 'not' | '#';

/** An expression. Its `line` is the one that error messages show. */
export type Expression =
  | { readonly kind: 'constant'; readonly value: undefined | boolean | number | string }
  | { readonly kind: 'varargs' }
  | { readonly kind: 'function'; readonly body: FunctionBody }
  | Assignable
  | Call
  /** An expression in parentheses, which yields only its first value. */
  | { readonly kind: 'parentheses'; readonly inner: Expression }
  | {
      readonly kind: 'binary';
      readonly operator: BinaryOperator;
      readonly left: Expression;
      readonly right: Expression;
      readonly line: number;
    }
  | {
      readonly kind: 'unary';
      readonly operator: UnaryOperator;
      readonly operand: Expression;
      readonly line: number;
    }
  | { readonly kind: 'table'; readonly fields: readonly Field[]; readonly line: number };

export type Assignable =
  | { readonly kind: 'local'; readonly variable: Variable }
  | { readonly kind: 'upvalue'; readonly name: string; readonly index: number }
  | { readonly kind: 'global'; readonly name: string; readonly line: number }
  | {
      readonly kind: 'index';
      readonly object: Expression;
      readonly key: Expression;
      readonly line: number;
    };

export interface Call {
  readonly kind: 'call';
  /** The function that is called, or the object in a method call. */
  readonly callee: Expression;
  readonly method: string | undefined;
  readonly args: readonly Expression[];
  readonly line: number;
}

/** A field of a table constructor. Without a key, it is the next item of the list. */
export interface Field {
  readonly key: Expression | undefined;
  readonly value: Expression;
}

export type Statement =
  | {
      readonly kind: 'local';
      readonly variables: readonly Variable[];
      readonly values: readonly Expression[];
    }
  | { readonly kind: 'local function'; readonly variable: Variable; readonly body: FunctionBody }
  | {
      readonly kind: 'assignment';
      readonly targets: readonly Assignable[];
      readonly values: readonly Expression[];
    }
  | { readonly kind: 'call statement'; readonly call: Call }
  | { readonly kind: 'do'; readonly body: Block }
  | { readonly kind: 'while'; readonly condition: Expression; readonly body: Block }
  | { readonly kind: 'repeat'; readonly body: Block; readonly condition: Expression }
  | { readonly kind: 'if'; readonly branches: readonly Branch[]; readonly otherwise: Block }
  | {
      readonly kind: 'numeric for';
      readonly variable: Variable;
      readonly start: Expression;
      readonly limit: Expression;
      readonly step: Expression;
      readonly body: Block;
      readonly line: number;
    }
  | {
      readonly kind: 'generic for';
      readonly variables: readonly Variable[];
      readonly values: readonly Expression[];
      readonly body: Block;
      readonly line: number;
    }
  | { readonly kind: 'return'; readonly values: readonly Expression[] }
  | { readonly kind: 'break' };

export interface Branch {
  readonly condition: Expression;
  readonly body: Block;
}
