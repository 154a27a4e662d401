import { formatMoment } from '../format.ts';
import type { ClusterEvent } from '../state/events.ts';
import { byId, element } from './dom.ts';

const SHOWN_MAX = 40;

/** Adds events to the top of the page's list, or, if they are `earlier` than all others, to its end. */
export function showEvents(events: readonly ClusterEvent[], when: 'now' | 'earlier' = 'now'): void {
  const list = byId('events');
  const items = events.toReversed().map(({ at, kind, text }) => {
    const time = element('time', '', at === null ? 'earlier' : formatMoment(at));
    return element('li', kind, time, element('span', '', text));
  });
  if (when === 'now') list.prepend(...items);
  else list.append(...items);
  while (list.children.length > SHOWN_MAX) list.lastElementChild!.remove();
}
