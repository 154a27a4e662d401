import { button, byId, element } from '../../page/views/dom.ts';
import { type PlainVerdict, worstOf } from '../../playground/verdict-text.ts';
import type { View } from '../../playground/view.ts';
import { redraw } from './redraw.ts';

/** Shows the worst violation of an invariant, with the others as its details. */
export function showVerdicts({ checkerError, verdicts }: View, goTo: (atMs: number) => void): void {
  const section = byId('verdicts');
  section.hidden = verdicts.length === 0 && checkerError === null;
  redraw(section, [checkerError, verdicts], () => {
    const cards = verdicts.length === 0 ? [] : [cardOf(verdicts, goTo)];
    if (checkerError === null) return cards;
    return [...cards, element('p', '', `An invariant checker has failed: ${checkerError}`)];
  });
}

function cardOf(verdicts: readonly PlainVerdict[], goTo: (atMs: number) => void): HTMLElement {
  const { meaning, title } = worstOf(verdicts);
  const items = verdicts.map(({ atMs, entry, invariant, node, text, title }) => {
    const place = [node, entry === null ? null : `entry ${entry}`].filter((one) => one !== null);
    return element(
      'li',
      '',
      button('moment', `${(atMs / 1000).toFixed(3)} s: ${title}`, () => goTo(atMs)),
      element('p', 'hint', `${[...place, invariant].join(', ')} in SPEC.md: ${text}`),
    );
  });
  const count = verdicts.length === 1 ? 'the violation' : `all ${verdicts.length} violations`;
  return element(
    'article',
    'verdict',
    element('h2', '', title),
    element('p', '', meaning),
    element(
      'details',
      '',
      element('summary', '', `Details of ${count}`),
      element('ol', '', ...items),
    ),
  );
}
