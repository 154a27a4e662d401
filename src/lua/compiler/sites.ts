import type { Site } from '../runtime/operations.ts';
import type { Expression } from '../syntax/ast.ts';

export function siteOf(line: number, ...operands: readonly Expression[]): Site {
  return { line, names: operands.map(nameOf) };
}

/** The name of an operand in error messages, such as "local 'x'". */
function nameOf(expression: Expression): string {
  switch (expression.kind) {
    case 'local':
      return `local '${expression.variable.name}'`;
    case 'upvalue':
    case 'global':
      return `${expression.kind} '${expression.name}'`;
    case 'index': {
      const { key } = expression;
      const isNamed = key.kind === 'constant' && typeof key.value === 'string';
      return `field '${isNamed ? key.value : '?'}'`;
    }
    default:
      return '';
  }
}
