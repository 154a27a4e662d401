import type { Explanation } from '../../protocol/explain.ts';
import { formatMs, formatTime } from '../format.ts';
import { byId, element } from './dom.ts';
import { timeBar, waterfall } from './waterfall.ts';

const SHOWN_MAX = 6;

/** The elements of the listed commands. They are reused, so that an expanded one stays expanded. */
let items = new Map<string, HTMLElement>();

/** Shows the slowest recent commands. A click shows the steps of one. */
export function showSlowCommands(explanations: readonly Explanation[]): void {
  const known = items;
  items = new Map();
  for (const one of explanations.slice(0, SHOWN_MAX)) {
    const key = `${one.leader} ${one.index} ${one.arrivedMs}`;
    items.set(key, known.get(key) ?? itemFor(one));
  }
  const list = byId('slow');
  const shown = [...items.values()];
  // The list is rebuilt only if it has changed, because moving an element takes the focus from it.
  if (shown.length !== list.children.length || shown.some((item, i) => item !== list.children[i])) {
    list.replaceChildren(...shown);
  }
  byId('slow-empty').hidden = shown.length > 0;
}

function itemFor(explanation: Explanation): HTMLElement {
  const { command, totalUs, arrivedMs } = explanation;
  const summary = element(
    'summary',
    '',
    element('span', 'slow-name', command),
    element('span', 'slow-time', formatMs(totalUs / 1000)),
    timeBar(explanation),
    element('time', 'slow-at', formatTime(new Date(arrivedMs))),
  );
  return element('li', '', element('details', '', summary, waterfall(explanation)));
}
