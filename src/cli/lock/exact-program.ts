import type { Argument } from '../../client/client.ts';
import type { Variables } from './child.ts';

/** A program as `spawn` takes it. */
interface Program {
  readonly program: string;
  readonly args: readonly string[];
  readonly added: Readonly<Record<string, string>>;
}

/**
 * Prepares a program for `spawn` so that it gets the exact bytes of its arguments and variables. Node can
 * pass only UTF-8, so for any other bytes a shell produces them and then replaces itself with the
 * program.
 */
export function exactProgram(words: readonly Argument[], variables: Variables): Program {
  const isText = (word: Argument) => typeof word === 'string';
  if (words.every(isText) && Object.values(variables).every(isText)) {
    const [program = '', ...args] = words as readonly string[];
    return { program, args, added: variables as Readonly<Record<string, string>> };
  }
  const script = [
    ...Object.entries(variables).map(([name, value]) => {
      return `${bytesInShell(value)}; ${name}=\${v%x}; export ${name}`;
    }),
    'set --',
    ...words.map((word) => `${bytesInShell(word)}; set -- "$@" "\${v%x}"`),
    'unset v; exec "$@"',
  ];
  return { program: '/bin/sh', args: ['-c', script.join('\n')], added: {} };
}

/** Shell code that sets the variable `v` to these bytes plus an x. Without the x, the shell would drop
 *  trailing line ends. */
function bytesInShell(word: Argument): string {
  const octal = Array.from(Buffer.from(word as string), (byte) => {
    return `\\${byte.toString(8).padStart(3, '0')}`;
  });
  return `v=$(printf '${octal.join('')}x')`;
}
