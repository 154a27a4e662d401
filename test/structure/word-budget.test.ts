import assert from 'node:assert/strict';
import { test } from 'node:test';
import { allPages } from './documents.ts';

/** The most written words in docs/. To make room for a new topic, shorten an old one. */
const WORDS_MAX = 67_400;

/** A part of a page that `npm run docs` generates. It may be the whole page. */
const GENERATED = /^<!-- ([\w-]+) -->$.*?^<!-- \/\1 -->$/gms;

/** Counts as `wc -w` does, so examples and the bars of tables count too. */
const writtenWords = (text: string): number =>
  text.replaceAll(GENERATED, '').match(/\S+/g)?.length ?? 0;

test('only generated parts are left out of the count', () => {
  const part = (name: string) => `<!-- ${name} -->\nnot counted\n<!-- /${name} -->\n`;
  assert.equal(writtenWords(`one\n${part('a')}two\n${part('a')}three`), 3);
  assert.equal(writtenWords('<!-- a -->\nopen\n<!-- /b -->'), 7);
});

test('the written part of the manual stays within its budget of words', (t) => {
  const counts = allPages()
    .filter(({ path }) => path.startsWith('docs/'))
    .map(({ path, text }) => ({ path, words: writtenWords(text) }))
    .sort((a, b) => b.words - a.words);
  const total = counts.reduce((sum, { words }) => sum + words, 0);
  t.diagnostic(`${total} written words`);
  const longest = counts.slice(0, 10).map(({ path, words }) => `${words} ${path}`);
  const advice = 'Generated text belongs between the lines <!-- name --> and <!-- /name -->.';
  assert.ok(
    total <= WORDS_MAX,
    [`docs/ has ${total} written words; the budget is ${WORDS_MAX}.`, advice, ...longest].join(
      '\n',
    ),
  );
});
