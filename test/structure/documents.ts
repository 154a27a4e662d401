import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from './sources.ts';

/** A fenced block of a page: its language and its lines. */
export interface Block {
  readonly language: string;
  readonly lines: readonly string[];
}

export interface Page {
  /** From the root: `docs/operating/backup.md`. */
  readonly path: string;
  readonly text: string;
  readonly blocks: readonly Block[];
}

export function page(path: string): Page {
  const text = readFileSync(join(ROOT, path), 'utf8');
  const blocks = [...text.matchAll(/^```(\w*)\n([\s\S]*?)\n```$/gm)].map(([, language, body]) => ({
    language: language!,
    lines: body!.split('\n'),
  }));
  return { path, text, blocks };
}

const USER_PARTS = ['start', 'building', 'from-redis', 'operating', 'reference'];

/** The README and the manual without its internals: what users read. */
export function userPages(): readonly Page[] {
  return [page('README.md'), ...USER_PARTS.flatMap((part) => pagesIn(`docs/${part}`))];
}

export function allPages(): readonly Page[] {
  const others = ['ARCHITECTURE.md', 'SPEC.md', 'bench/results/experiments.md'];
  return [...userPages(), ...pagesIn('docs/internals'), ...others.map(page)];
}

function pagesIn(folder: string): readonly Page[] {
  return readdirSync(join(ROOT, folder))
    .filter((file) => file.endsWith('.md'))
    .sort()
    .map((file) => page(`${folder}/${file}`));
}
