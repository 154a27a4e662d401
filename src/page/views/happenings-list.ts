import { formatTime } from '../format.ts';
import type { Happening } from '../state/happenings.ts';
import { byId, element } from './dom.ts';

const SHOWN_MAX = 40;

/** Adds events to the top of the page's list. */
export function showHappenings(happenings: readonly Happening[]): void {
  const list = byId('happenings');
  for (const { at, kind, text } of happenings) {
    const time = element('time', '', formatTime(at));
    list.prepend(element('li', kind, time, element('span', '', text)));
  }
  while (list.children.length > SHOWN_MAX) list.lastElementChild!.remove();
}
