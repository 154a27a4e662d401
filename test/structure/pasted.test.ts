import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { slow } from '../amount.ts';
import { missingTool } from '../tools.ts';
import { page } from './documents.ts';
import { pastedText, pastingMistakes, readByZsh } from './pasted.ts';
import { ROOT } from './sources.ts';

function markdownBelow(folder: string): readonly string[] {
  return readdirSync(join(ROOT, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (!entry.isDirectory()) return path.endsWith('.md') ? [path] : [];
    return /^(\.git|node_modules|build|dkvs-data)$/.test(entry.name) ? [] : markdownBelow(path);
  });
}

const pages = markdownBelow('').map((path) => ({
  path,
  scripts: page(path).blocks.flatMap((block) => pastedText(block) ?? []),
}));
const withZsh = { skip: slow || missingTool('zsh') };

describe('shell blocks that are pasted into zsh', () => {
  it('have no comments, and rely neither on word splitting nor on unmatched patterns', () => {
    assert.ok(pages.flatMap(({ scripts }) => scripts).length > 50);
    const mistakes = pages.flatMap(({ path, scripts }) =>
      scripts
        .flatMap((script) => pastingMistakes(script, scripts.join('\n')))
        .map((mistake) => `${path}: ${mistake}`),
    );
    assert.deepEqual(mistakes, []);
  });

  it('are read by an interactive zsh as they are in a script', withZsh, () => {
    const misread = pages.flatMap(({ path, scripts }) =>
      scripts.flatMap((script) => {
        const typed = readByZsh(script, 'typed');
        const isSame = typed.startsWith('pasted () {') && typed === readByZsh(script, 'script');
        return isSame ? [] : [`${path}: ${typed}`];
      }),
    );
    assert.deepEqual(misread, []);
  });
});

describe('the check of shell blocks', () => {
  it('finds each kind of mistake', () => {
    for (const [script, mistake] of [
      ['npm start  # builds', /comment/],
      ['# first\nls', /comment/],
      ['flags="--a --b"\ndkvs status $flags', /\$flags isn't split/],
      ['for pod in $pods; do :; done', /\$pods isn't split/],
      ['dkvs keys user:*', /needs quotes/],
      ['curl http://host/a?b', /needs quotes/],
      ['kubectl get -o jsonpath={.items[0]}x --a=b[0]', /needs quotes/],
      ['echo "$image:latest"', /needs braces/],
    ] as const) {
      assert.match(pastingMistakes(script).join(), mistake, script);
    }
  });

  it('accepts what zsh treats as other shells do', () => {
    for (const script of [
      `echo '# a' "b #" c#d $# $((2 * 3)) "$host:7001"`,
      "cat <<'END'\n# a comment in a file *\nEND",
      'cat logs/*.log; [ -f a ]',
      'a="b c"; echo "$a"; for n in $(seq 3); do echo $n; done',
    ]) {
      assert.deepEqual(pastingMistakes(script), [], script);
    }
  });

  it('sees that zsh misreads a comment and an exclamation mark', withZsh, () => {
    for (const script of ['npm start  # builds', 'echo "hello!world"']) {
      assert.notEqual(readByZsh(script, 'typed'), readByZsh(script, 'script'), script);
    }
  });
});
