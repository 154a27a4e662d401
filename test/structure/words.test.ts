import assert from 'node:assert/strict';
import { it } from 'node:test';
import { slow } from '../amount.ts';
import { allPages } from './documents.ts';
import { sourcesBelow } from './sources.ts';

/** Words that readers wouldn't search for, each with the usual one. */
const REPLACED: readonly (readonly [RegExp, string])[] = [
  [/judg(e|ing)/i, 'checker, check or decide'],
  [/rights\b|Rights|RIGHTS/, 'permissions'],
  [/stranger/i, 'unauthenticated connection'],
  [/\b[pP]atience\b/, 'adaptive election timeout'],
  [/loyal/i, 'has a recent leader'],
  [/\brott(en|ed)/i, 'corrupt'],
  [/verdictCode/, 'clusterErrorCode'],
  [/NO_DEADLINE/, 'NO_EXPIRY'],
  [/BlockAge/i, 'TreeContext'],
  [/\brefusalOf\b|(class|interface|type) (Stage|Past|Detour)\b/, 'a name that says what it is'],
  [/(?<![tT]here )is no (member|pair)/, 'is not a'],
  [/pieces? of (a|the|its) snapshot(?! at byte)|snapshot ?piece/i, 'chunk'],
  [/DiskRoom/, 'free space or headroom'],
  [/Trouble|TROUBLE/, 'error'],
  [/Setback|a setback/, 'transient failure'],
  [/(Node|Member|Problem)Facts/, 'status'],
  [/[a-z]Figures|\.figures\./, 'stats'],
  [/chronicle/i, 'run history'],
  [/News\b/, 'event'],
  [/upkeep/i, 'maintenance'],
  [/LastingOutput|lasting command/, 'long-running'],
  [/\bheir\b/, 'transferee'],
];

/** The released names that have one of these words. The glossary explains them. */
const RELEASED = new RegExp(
  [
    "--judges|'judges|judges: 'all'",
    'TRYAGAIN the rights',
    '(client|peer)Strangers?(BytesMax|GraceMs|Ms|Max)',
    '\\bonTrouble',
  ].join('|'),
  'g',
);

const EXEMPT = ['docs/reference/glossary.md', 'test/structure/words.test.ts'];

it('the code and the manual use the words of the field', { skip: slow }, () => {
  const files = [...['src', 'test', 'bench'].flatMap(sourcesBelow), ...allPages()];
  const found = files
    .filter(({ path }) => !EXEMPT.includes(path))
    .flatMap(({ path, text }) => {
      const rest = `${path}\n${text.replace(RELEASED, '')}`;
      return REPLACED.flatMap(([word, usual]) => {
        const match = word.exec(rest);
        return match === null ? [] : [`${path}: "${match[0]}"; say ${usual}`];
      });
    });
  assert.deepEqual(found, []);
});
