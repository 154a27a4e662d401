import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { it } from 'node:test';
import { slow } from '../amount.ts';
import { ROOT, sourcesBelow } from './sources.ts';

const FOLDERS = ['src', 'test', 'bench', 'scripts', 'bin', 'docs', 'examples'];
/** A block comment or a line comment at the start of a line, or a line comment after code. */
const COMMENT = /^\s*\/\*[\s\S]*?\*\/|(?:^| )\/\/ .*$/gm;
/** A path with one of these endings, unless it is a part of a URL or of a pattern. */
const FILE_NAME = /(?<![\w./:*<>$-])(?:\.\.?\/)*([\w/.-]*\w\.(?:ts|mjs|md))\b/g;

it('comments name only files that exist', { skip: slow }, () => {
  const below = FOLDERS.flatMap((folder) =>
    readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' }).map((path) =>
      join(folder, path),
    ),
  );
  const paths = [...readdirSync(ROOT), ...below].map((path) => `/${path}`);
  const missing = ['src', 'test', 'bench'].flatMap(sourcesBelow).flatMap(({ path, text }) => {
    const comments = text.match(COMMENT)?.join('\n') ?? '';
    // A comment may leave out the first folders of a path.
    return [...comments.matchAll(FILE_NAME)]
      .filter(([, name]) => !paths.some((each) => each.endsWith(`/${name}`)))
      .map(([, name]) => `${path} names ${name}`);
  });
  assert.deepEqual(missing, []);
});
