import { formatTime } from '../format.ts';
import type { ClusterEvent } from '../state/events.ts';
import { byId, element } from './dom.ts';

const SHOWN_MAX = 40;

/** Adds events to the top of the page's list. */
export function showEvents(events: readonly ClusterEvent[]): void {
  const list = byId('events');
  for (const { at, kind, text } of events) {
    const time = element('time', '', formatTime(at));
    list.prepend(element('li', kind, time, element('span', '', text)));
  }
  while (list.children.length > SHOWN_MAX) list.lastElementChild!.remove();
}
