import { formatCount } from '../../format.ts';
import { button, element } from '../../views/dom.ts';
import { piecesOf } from '../bytes.ts';
import type { Bytes } from '../messages.ts';

/** Small parts that several views of the data use. */

/** How many bytes of a name or value are shown on one line. */
const LINE_BYTES = 200;

/** Bytes as text on one line, with escapes for those that can't be shown. */
export function bytesLine(bytes: Bytes, bytesMax: number = LINE_BYTES): HTMLElement {
  if (bytes === '') return element('span', 'bytes', element('span', 'escape', '(empty)'));
  const isLong = bytes.length > bytesMax;
  // Truncating may have split the last character, so its remaining bytes are dropped. So are spaces
  // at the cut, which would be shown as escapes.
  const shown = isLong
    ? bytes
        .slice(0, bytesMax)
        .replace(/[\xc2-\xf4][\x80-\xbf]{0,2}$/, '')
        .replace(/ +$/, '')
    : bytes;
  const pieces = piecesOf(shown).map(({ text, isEscape }) =>
    isEscape ? element('span', 'escape', text) : text,
  );
  return element('span', 'bytes', ...pieces, isLong ? '…' : '');
}

export const badge = (type: string): HTMLElement => element('span', `badge is-${type}`, type);

/** Formats a count with its noun, as in `1 key` or `2,000 keys`. */
export const counted = (count: number, one: string, many = `${one}s`): string =>
  `${formatCount(count)} ${count === 1 ? one : many}`;

/** A table with a head. @returns the table, and its body for the rows */
export function table(className: string, titles: readonly string[]): [HTMLElement, HTMLElement] {
  const cells = titles.map((title) =>
    title === ''
      ? element('th', 'of-actions', element('span', 'unseen', 'Actions'))
      : element('th', '', title),
  );
  const head = element('tr', '', ...cells);
  const body = element('tbody');
  return [element('table', className, element('thead', '', head), body), body];
}

export const tableRow = (...cells: readonly (Node | string)[]): HTMLElement =>
  element('tr', '', ...cells.map((cell) => element('td', '', cell)));

/** Makes the button with a row's name, which opens and closes the row's details. */
export function opener(name: Bytes, isOpen: boolean, toggle: () => void): HTMLElement {
  const made = button('opens', '', toggle);
  made.setAttribute('aria-expanded', String(isOpen));
  made.append(bytesLine(name));
  return made;
}

/** Makes a table row that shows the details of the row above it. */
export function openedRow(columns: number, ...children: readonly (Node | string)[]): HTMLElement {
  const cell = element('td', '', ...children);
  cell.colSpan = columns;
  return element('tr', 'opened', cell);
}

/** The buttons for the previous and the next page, with a text between them. */
export class Pager {
  readonly element: HTMLElement;
  private readonly text = element('span');
  private readonly previous: HTMLButtonElement;
  private readonly next: HTMLButtonElement;

  constructor(turn: (step: -1 | 1) => void) {
    this.previous = button('', '‹ Previous', () => turn(-1));
    this.next = button('', 'Next ›', () => turn(1));
    this.element = element('div', 'pager', this.previous, this.text, this.next);
    this.element.hidden = true;
  }

  show(text: string, hasPrevious: boolean, hasNext: boolean): void {
    this.element.hidden = !hasPrevious && !hasNext;
    this.text.textContent = text;
    this.previous.disabled = !hasPrevious;
    this.next.disabled = !hasNext;
  }
}
