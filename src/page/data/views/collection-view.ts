import { formatCount, formatMoment } from '../../format.ts';
import { button, element, setText } from '../../views/dom.ts';
import { bytesOfSearch, patternOf } from '../bytes.ts';
import { ADDITIONS, addElement, deleteElement, editElement } from '../edit-forms.ts';
import { formatDuration } from '../formats.ts';
import type { Bytes, Content, KeyType, Row } from '../messages.ts';
import { type OpenForm, rowActions } from './editor.ts';
import { type LiveRow, LiveRows } from './live-rows.ts';
import { bytesLine, counted, openedRow, opener, Pager, table, tableRow } from './parts.ts';
import { ValueView } from './value-view.ts';

type CollectionType = Exclude<KeyType, 'string'>;

interface Layout {
  readonly titles: readonly string[];
  /** The names of the two directions in which the type can be listed, forward first; null if it has no
   *  order. */
  readonly orders: readonly [string, string] | null;
  readonly search: string | null;
}

const LAYOUTS: Readonly<Record<CollectionType, Layout>> = {
  hash: { titles: ['Field', 'Value'], orders: null, search: 'Search fields' },
  list: { titles: ['Index', 'Element'], orders: ['From the start', 'From the end'], search: null },
  set: { titles: ['Member'], orders: null, search: 'Search members' },
  zset: { titles: ['Member', 'Score'], orders: ['Lowest', 'Highest'], search: 'Search members' },
  stream: { titles: ['Entry', 'Fields'], orders: ['Oldest', 'Newest'], search: null },
};
/** How many fields of a stream entry are shown at most: in its row, and when the row is opened. */
const ROW_FIELDS_MAX = 6;
const OPENED_FIELDS_MAX = 100;
/** Ids of entries in this range are probably times, in ms since 1970. */
const TIMES = [1e12, 1e13] as const;

/** One page of the elements of a collection, as a table. A click on a row shows its whole value. */
export class CollectionView {
  readonly element: HTMLElement;
  /** The query for the page to show. The view's owner runs it again after each call of `onQuery`. */
  readonly query = { from: '', pattern: '', name: '', isReversed: false };
  private readonly key: Bytes;
  private readonly type: CollectionType;
  private readonly open: OpenForm | null;
  private readonly onQuery: () => void;
  private readonly rows: LiveRows;
  private readonly note = element('p', 'nothing');
  private readonly pager = new Pager((step) => this.turn(step));
  private readonly orders = element('div', 'segments');
  /** Where each of the earlier pages starts, so that the visitor can go back. */
  private earlier: string[] = [];
  /** The elements that are shown; null until the reply to the current query has arrived. */
  private content: Content | null = null;
  private receivedAtMs = 0;
  /** The key's revision when the rows that are shown were read. */
  private revision: number | null = null;
  private readonly drafts = new Map<Bytes, Bytes>();
  private opened: { readonly id: Bytes; readonly view: ValueView } | null = null;

  /** @param open opens a form for editing; null if the visitor can't edit */
  constructor(key: Bytes, type: CollectionType, open: OpenForm | null, onQuery: () => void) {
    this.key = key;
    this.type = type;
    this.open = open;
    this.onQuery = onQuery;
    this.query.isReversed = type === 'stream';
    const titles = [...LAYOUTS[type].titles, ...(open === null ? [] : [''])];
    const [whole, body] = table(`elements of-${type}`, titles);
    this.rows = new LiveRows(body);
    this.element = element('div', '', this.toolbar(), whole, this.note, this.pager.element);
  }

  private toolbar(): HTMLElement {
    const { key, open, type } = this;
    const { orders, search } = LAYOUTS[type];
    const bar = element('div', 'toolbar');
    for (const [i, name] of (orders ?? []).entries()) {
      this.orders.append(button('', name, () => this.restart({ isReversed: i === 1 })));
      bar.append(this.orders);
    }
    const input = element('input');
    input.placeholder = input.ariaLabel = search ?? (type === 'list' ? 'Go to index' : 'Go to id');
    input.type = 'search';
    input.addEventListener('input', () => {
      const text = input.value.trim();
      if (search !== null)
        this.restart({ pattern: patternOf(input.value), name: bytesOfSearch(input.value) });
      else if (type === 'list' && /^\d{0,15}$/.test(text))
        this.restart({ from: text, isReversed: false });
      else if (type === 'stream' && /^(\d{1,19}(-\d{1,19})?)?$/.test(text))
        this.restart({ from: text });
    });
    bar.append(input, element('span', 'gap'));
    const add = () => open?.(addElement(key, type));
    if (open !== null) bar.append(button('', `New ${ADDITIONS[type].noun}`, add));
    this.showOrder();
    return bar;
  }

  private showOrder(): void {
    // The choice of order is hidden during a search, which finds members in no particular order.
    this.orders.hidden = this.query.pattern !== '';
    for (const [i, choice] of [...this.orders.children].entries()) {
      choice.setAttribute('aria-pressed', String(i === Number(this.query.isReversed)));
    }
  }

  private restart(changes: Partial<CollectionView['query']>): void {
    Object.assign(this.query, { from: '' }, changes);
    this.earlier = this.query.from === '' ? [] : [''];
    this.showOrder();
    this.ask(this.query.from);
  }

  private turn(step: -1 | 1): void {
    const from = step === 1 ? this.content?.next : this.earlier.pop();
    if (from === undefined || from === null) return;
    if (step === 1) this.earlier.push(this.query.from);
    this.ask(from);
  }

  private ask(from: string): void {
    this.query.from = from;
    this.content = null;
    this.onQuery();
  }

  /** Shows a page of the collection. @param content null if it hasn't changed */
  show(content: Content | null, revision: number | null): void {
    const isUpdate = this.content !== null;
    if (content !== null) {
      this.content = content;
      this.revision = revision;
      this.receivedAtMs = Date.now();
    }
    if (this.content === null) return;
    const { next, rows } = this.content;
    const isSearching = rows.length === 0 && next !== null;
    this.render(isUpdate);
    this.note.hidden = rows.length > 0;
    const none = this.query.pattern === '' ? 'There is nothing here.' : 'Nothing matches.';
    setText(this.note, isSearching ? 'Searching …' : none);
    this.pager.show(this.position(this.content), this.earlier.length > 0, next !== null);
    if (isSearching) this.ask(next);
  }

  private position({ length, rows }: Content): string {
    const { from, pattern } = this.query;
    const hasIndexes = pattern === '' && (this.type === 'list' || this.type === 'zset');
    if (!hasIndexes || rows.length === 0) return `Page ${this.earlier.length + 1}`;
    const [first, last] = [Number(from) + 1, Number(from) + rows.length].map(formatCount);
    return `${first}–${last} of ${formatCount(length)}`;
  }

  private render(marksChanges: boolean): void {
    const rows = (this.content?.rows ?? []).flatMap((row): LiveRow[] => {
      const id = row.cells[0]!;
      const isOpen = this.opened?.id === id;
      const shows = [isOpen, row.ttlMs === undefined, ...row.cells];
      const line = { id: `row ${id}`, shows, make: () => this.rowOf(row, isOpen) };
      if (!isOpen) return [line];
      if (this.type !== 'stream') this.opened!.view.show(this.valueOf(row));
      return [line, { id: 'opened', shows: [this.opened], make: () => this.detailsRow(row) }];
    });
    this.rows.show(rows, marksChanges);
    const ttls = this.content?.rows.flatMap(({ ttlMs }) => ttlMs ?? []) ?? [];
    for (const [i, place] of this.element.querySelectorAll('.field-ttl').entries()) {
      setText(place, `TTL ${formatDuration(this.receivedAtMs + (ttls[i] ?? 0) - Date.now())}`);
    }
  }

  private valueOf({ cells }: Row): Bytes {
    return cells[this.type === 'set' || this.type === 'zset' ? 0 : 1]!;
  }

  private rowOf(row: Row, isOpen: boolean): HTMLElement {
    const { key, open, type } = this;
    const [id = '', ...others] = row.cells;
    const toggle = () => {
      this.opened = isOpen ? null : { id, view: new ValueView() };
      this.render(false);
    };
    const name = opener(id, isOpen, toggle);
    const isTime = Number.parseInt(id, 10) > TIMES[0] && Number.parseInt(id, 10) < TIMES[1];
    if (type === 'stream' && isTime) {
      name.append(element('small', '', formatMoment(new Date(Number.parseInt(id, 10)))));
    }
    if (row.ttlMs !== undefined) name.append(element('small', 'field-ttl'));
    const cells = type === 'stream' ? [fieldsOf(others)] : others.map((cell) => bytesLine(cell));
    if (open === null) return tableRow(name, ...cells);
    // A row stays while other elements change, so its forms take the revision at the time of the click.
    const list = () =>
      type === 'list' ? { revision: this.revision, drafts: this.drafts } : undefined;
    const editing = type === 'stream' ? [] : [() => editElement(key, type, row, list())];
    const deleting = () => deleteElement(key, type, row, list());
    const forms = row.isTruncated === true ? [] : [...editing, deleting];
    return tableRow(name, ...cells, rowActions(open, ...forms));
  }

  private detailsRow({ cells, isTruncated }: Row): HTMLElement {
    const columns = LAYOUTS[this.type].titles.length + Number(this.open !== null);
    const note = isTruncated === true ? 'This page is too long, so only the start is shown.' : '';
    if (this.type !== 'stream') return openedRow(columns, note, this.opened!.view.element);
    const views: HTMLElement[] = [];
    for (let i = 1; i < Math.min(cells.length, 2 * OPENED_FIELDS_MAX); i += 2) {
      const view = new ValueView(bytesLine(cells[i]!));
      view.show(cells[i + 1]!);
      views.push(view.element);
    }
    const others = (cells.length - 1) / 2 - views.length;
    const more = others > 0 ? element('p', 'hint', `It has ${counted(others, 'more field')}.`) : '';
    return openedRow(columns, note, ...views, more);
  }
}

/** The fields and values of a stream's entry. */
function fieldsOf(cells: readonly Bytes[]): HTMLElement {
  const shown = cells
    .slice(0, 2 * ROW_FIELDS_MAX)
    .map((cell, i) => element(i % 2 === 0 ? 'dt' : 'dd', '', bytesLine(cell)));
  if (cells.length > shown.length) shown.push(element('dt', '', '…'));
  return element('dl', 'pairs', ...shown);
}
