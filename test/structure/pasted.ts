import { spawnSync } from 'node:child_process';
import { tmpdir } from 'node:os';
import { pathOfTool } from '../tools.ts';
import type { Block } from './documents.ts';

// Finds shell code that works in a script, but not when it is pasted into zsh, the shell of macOS.

/** What a reader pastes from a block; null if it isn't shell code. */
export function pastedText({ language, lines }: Block): string | null {
  if (['sh', 'bash', 'shell'].includes(language)) return lines.join('\n');
  if (language !== 'console') return null;
  return lines.flatMap((line) => (line.startsWith('$ ') ? line.slice(2) : [])).join('\n');
}

const HERE_DOCUMENT = /(<<-? ?['"]?(\w+)['"]?.*\n)[\s\S]*?^\s*\2$/gm;
const QUOTED = /\\[\s\S]|'[^']*'|"(?:\\[\s\S]|[^"\\])*"/g;
const ARITHMETIC_OR_BRACES = /\$\(\(.*?\)\)|\$\{.*?\}|\$[?#*]/g;

/**
 * The mistakes in a script, each as a sentence.
 * @param context all shell code of the page, because one block may use the variables of another
 */
export function pastingMistakes(script: string, context: string = script): readonly string[] {
  const code = script.replace(HERE_DOCUMENT, '$1');
  const unquoted = code.replace(QUOTED, '_').replace(/\$\{(\w+)\}/g, '$$$1');
  const expanded = code.replace(QUOTED, (text) => (text.startsWith('"') ? text : '_'));
  const words = unquoted.replace(ARITHMETIC_OR_BRACES, '_').split(/\s+/);
  const lists = [...context.matchAll(/\b(\w+)=(?:'[^'\n]* [^'\n]*'|"[^"$\n]* [^"\n]*")/g)];
  const isList = (name: string) => lists.some(([, list]) => list === name);
  const loops = unquoted.match(/\bfor \w+ in [^;\n]*/g) ?? [];
  const variablesIn = (text: string) =>
    [...text.matchAll(/(?<!=)\$(\w+)/g)].map(([, name]) => name!);
  const split = [...variablesIn(unquoted).filter(isList), ...loops.flatMap(variablesIn)];
  return [
    ...(unquoted.match(/(?<=^|\s)#.*/gm) ?? []).map((text) => `a comment is an argument: ${text}`),
    ...[...new Set(split)].map((name) => `$${name} isn't split into words`),
    ...words.filter(isFalsePattern).map((word) => `${word} needs quotes, or no file matches it`),
    ...(expanded.match(/\$\w+(?:\[|:[aAcehlPqQrstu&])/g) ?? []).map(
      (text) => `${text} needs braces`,
    ),
  ];
}

/** Whether a word has the characters of a pattern, but isn't a path or a label of `case`. */
function isFalsePattern(word: string): boolean {
  const isPath = word.includes('/') && !/:\/\/|=/.test(word);
  return /[*?]|\[.*\]/.test(word) && !isPath && !/^\w+=|^[^(]*\)$/.test(word);
}

/** The commands that zsh finds in a script, or its error. They become a function, so none runs. */
export function readByZsh(script: string, mode: 'typed' | 'script'): string {
  const flags = mode === 'typed' ? ['-i', '+o', 'zle', '+o', 'monitor', '+o', 'promptsp'] : [];
  const { stdout, stderr } = spawnSync(pathOfTool('zsh')!, ['-f', ...flags, '-s'], {
    input: `pasted() {\n${script}\n}\nfunctions pasted\n`,
    cwd: tmpdir(),
    env: { PATH: '/nowhere', PS1: '', PS2: '', LC_ALL: 'C.UTF-8' },
    encoding: 'utf8',
  });
  return stdout + stderr.trim();
}
