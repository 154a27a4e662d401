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
  const found = text.matchAll(/^( *)```(.*)\n([\s\S]*?)\n\1```$/gm);
  const blocks = [...found].map(([, indent, language, body]) => ({
    language: language!,
    lines: body!.split('\n').map((line) => line.slice(indent!.length)),
  }));
  return { path, text, blocks };
}

const isPage = (file: string) => file.endsWith('.md');

const pagesBelow = (directory: string): readonly string[] =>
  readdirSync(join(ROOT, directory), { recursive: true, encoding: 'utf8' })
    .filter(isPage)
    .map((file) => `${directory}/${file}`);

/** The heading as GitHub makes an anchor of it. */
export const anchorOf = (heading: string): string =>
  heading
    .toLowerCase()
    .replaceAll(/[^\w\- ]/g, '')
    .replaceAll(' ', '-');

/** The anchors of a page's headings. A comment in an example is no heading. */
export const anchorsOf = (text: string): readonly string[] =>
  [...text.replaceAll(/^```[\s\S]*?^```$/gm, '').matchAll(/^#+ (.*)$/gm)].map(([, title]) =>
    anchorOf(title!),
  );

/** The front of the repository, the manual, and the examples that the manual has no room for. */
export function allPages(): readonly Page[] {
  return [
    ...readdirSync(ROOT).filter(isPage),
    ...pagesBelow('docs'),
    ...pagesBelow('examples/sentinel'),
    ...pagesBelow('test/examples'),
    'bench/results/experiments.md',
    'examples/README.md',
    'src/README.md',
    'src/GLOSSARY.md',
    'examples/follow-changes.md',
    'src/raft/README.md',
    'src/backup/README.md',
    'src/service/connections/README.md',
    'src/service/forwarding/README.md',
    'test/README.md',
    'test/mutants/results.md',
    'test/sim/explore/bounds.md',
  ]
    .sort()
    .map(page);
}
