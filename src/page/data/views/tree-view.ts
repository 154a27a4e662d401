import { formatBytes, formatCount } from '../../format.ts';
import { button, byId, element, setText } from '../../views/dom.ts';
import { bytesOfSearch, literal, patternOf, piecesOf } from '../bytes.ts';
import { ask } from '../data-server.ts';
import { formatDuration } from '../formats.ts';
import { KeyScan } from '../key-scan.ts';
import { KeyTree, QUEUE_ENDING, queueRows, type TreeRow } from '../key-tree.ts';
import type { Bytes, KeyFacts, KeysPage } from '../messages.ts';
import { LiveRows } from './live-rows.ts';
import { badge, bytesLine, counted } from './parts.ts';

/** What the right side shows: a key, a queue, or what fills the memory. */
export interface Selection {
  readonly kind: 'key' | 'queue' | 'memory';
  readonly name: Bytes;
}

/** The limits on the number and total size of the keys in one request for their types, sizes and TTLs. */
const FACTS_MAX = 60;
const FACTS_BYTES_MAX = 128 * 1024;
/** The time between two updates of the tree during a long scan. */
const PROGRESS_MS = 400;
const TYPING_MS = 150;
/** How many queues are listed above the keys at most. The filter for queues shows more. */
const QUEUES_MAX = 5;

/** The left side: the search, and the tree of keys. Only rows on the screen get their type, size and
 *  TTL. */
export class TreeView {
  private readonly search = byId<HTMLInputElement>('pattern');
  private readonly type = byId<HTMLSelectElement>('type');
  private readonly list = byId('tree');
  private readonly rows = new LiveRows(this.list);
  private readonly select: (selection: Selection) => void;
  private readonly wake: (what: 'scan' | 'facts') => void;
  private scan = this.newScan();
  private tree = new KeyTree();
  private shown: readonly TreeRow[] = [];
  private facts = new Map<Bytes, KeyFacts | null>();
  private selection: Selection | null = null;
  private arrangedAtMs = 0;
  private tabStop: HTMLElement | null = null;

  /** @param wake makes the page call `scanStep` or `readFacts` soon */
  constructor(select: (selection: Selection) => void, wake: (what: 'scan' | 'facts') => void) {
    this.select = select;
    this.wake = wake;
    let typing: ReturnType<typeof setTimeout> | undefined;
    byId('search').addEventListener('submit', (event) => event.preventDefault());
    byId('search').addEventListener('input', () => {
      clearTimeout(typing);
      typing = setTimeout(() => this.restart(), TYPING_MS);
    });
    byId('scan-all').addEventListener('click', () => {
      if (this.scan.isScanning) this.scan.stop();
      else this.scan.scanAll();
      wake('scan');
    });
    this.list.addEventListener('scroll', () => this.askForMissingFacts());
    this.list.addEventListener('keydown', (event) => this.onKey(event));
    this.list.addEventListener('focusin', () => this.placeTabStop());
  }

  focus(): void {
    this.tabStop?.focus();
  }

  /** Only one row is a stop of the Tab key, so that Tab leads from a key to its value. */
  private placeTabStop(): void {
    const { activeElement } = document;
    const { list } = this;
    this.tabStop?.setAttribute('tabindex', '-1');
    this.tabStop =
      activeElement instanceof HTMLButtonElement && list.contains(activeElement)
        ? activeElement
        : (list.querySelector<HTMLElement>('[aria-current]') ?? list.querySelector('button'));
    this.tabStop?.setAttribute('tabindex', '0');
  }

  private newScan(): KeyScan {
    const [text, chosen] = [this.search.value, this.type.value];
    const name = bytesOfSearch(text);
    const own = patternOf(text) || '*';
    const [pattern, type] = chosen === 'queue' ? [own + QUEUE_ENDING, 'hash'] : [own, chosen];
    return new KeyScan(async (cursor): Promise<KeysPage> => {
      const page = await ask('keys', { cursor, pattern, type });
      if (cursor !== '0' || name === '' || chosen === 'queue' || page.keys.includes(name))
        return page;
      // A key whose whole name was typed is found at once, however old it is.
      const [facts] = await ask('facts', { keys: [name] });
      const isWanted = facts && (type === '' || facts.type === type);
      return isWanted ? { ...page, keys: [name, ...page.keys] } : page;
    });
  }

  private restart(): void {
    this.scan = this.newScan();
    this.tree = new KeyTree();
    this.arrangedAtMs = 0;
    this.list.scrollTop = 0;
    this.wake('scan');
  }

  /** Marks the selected key or queue. @param isNew whether to open the folders around a key */
  mark(selection: Selection, isNew: boolean): void {
    this.selection = selection;
    if (isNew && selection.kind === 'key') this.tree.reveal(selection.name);
    this.render();
  }

  /** Runs the next step of the scan. @returns whether a scan is in progress @throws DataError */
  async scanStep(): Promise<boolean> {
    const { scan } = this;
    await scan.step();
    if (scan !== this.scan) return true;
    if (!scan.isScanning || performance.now() - this.arrangedAtMs > PROGRESS_MS) this.arrange();
    return scan.isScanning;
  }

  showProblem(text: string): void {
    this.shown = [];
    this.render();
    setText(byId('found'), text);
    byId('scan-all').hidden = true;
  }

  /** Reads the type, size and TTL of the keys that are on the screen. @throws DataError */
  async readFacts(): Promise<boolean> {
    let bytes = 0;
    const keys = this.keysOnScreen().filter((key) => (bytes += key.length) <= FACTS_BYTES_MAX);
    if (keys.length === 0) return false;
    const found = await ask('facts', { keys });
    const shown = new Set(this.shown.flatMap((row) => (row.kind === 'key' ? row.key : [])));
    this.facts = new Map([...this.facts].filter(([key]) => shown.has(key)));
    const gone = keys.filter((key, i) => found[i] === null && this.facts.get(key) !== null);
    for (const [i, key] of keys.entries()) this.facts.set(key, found[i] ?? null);
    for (const key of gone) this.scan.remove(key);
    if (gone.length > 0) this.arrange();
    else this.render();
    return false;
  }

  private keysOnScreen(): readonly Bytes[] {
    const { clientHeight, firstElementChild, scrollTop } = this.list;
    const rowHeight = firstElementChild?.clientHeight ?? 0;
    if (rowHeight === 0) return [];
    const first = Math.floor(scrollTop / rowHeight);
    const count = Math.min(Math.ceil(clientHeight / rowHeight) + 1, FACTS_MAX);
    return this.shown
      .slice(first, first + count)
      .flatMap((row) => (row.kind === 'key' ? row.key : []));
  }

  private askForMissingFacts(): void {
    const isMissing = this.keysOnScreen().some((key) => !this.facts.has(key));
    if (isMissing) this.wake('facts');
  }

  private arrange(): void {
    const { keys, omitted } = this.scan;
    const queues = queueRows(keys);
    this.shown =
      this.type.value === 'queue'
        ? queues
        : [...queues.slice(0, QUEUES_MAX), ...this.tree.rows(keys, omitted)];
    this.arrangedAtMs = performance.now();
    this.showCount();
    this.render();
    this.askForMissingFacts();
  }

  private showCount(): void {
    const { count, isPartial, isScanning, isSorted, total } = this.scan;
    const isSearch = this.search.value !== '' || this.type.value !== '';
    const found = isSearch ? counted(count, 'match', 'matches') : counted(count, 'key');
    const part =
      isSearch || total === null ? found : `${formatCount(count)} of ${counted(total, 'key')}`;
    const some = isSorted ? `The first ${part}, by name` : `The newest ${part}`;
    const text = isPartial ? some : count > 0 || isSearch ? found : 'No keys yet';
    setText(byId('found'), isScanning ? `Scanning: ${part} …` : text);
    byId('scan-all').hidden = !isScanning && !isPartial;
    setText(byId('scan-all'), isScanning ? 'Stop' : 'Scan all');
  }

  private render(): void {
    this.rows.show(
      this.shown.map((row) => {
        const name = row.kind === 'key' ? row.key : row.kind === 'queue' ? row.name : row.prefix;
        const isSelected = row.kind === this.selection?.kind && name === this.selection.name;
        const texts = factTexts(row.kind === 'key' ? this.facts.get(name) : null);
        const shows = [isSelected, ...texts, ...Object.values(row)];
        return { id: `${row.kind} ${name}`, shows, make: () => this.rowOf(row, isSelected, texts) };
      }),
    );
    this.placeTabStop();
  }

  private rowOf(row: TreeRow, isSelected: boolean, [type, size, ttl]: FactTexts): HTMLElement {
    const line = button(row.kind, '', () => this.onClick(row));
    line.tabIndex = -1;
    line.style.setProperty('--depth', String(row.depth));
    if (isSelected) line.setAttribute('aria-current', 'true');
    if (row.kind === 'key') {
      const stats = [element('span', 'ttl', ttl), element('span', 'size', size)];
      line.append(badge(type), bytesLine(row.label || row.key), ...stats);
    } else if (row.kind === 'queue') line.append(badge('queue'), bytesLine(row.name));
    else if (row.kind === 'folder') {
      line.setAttribute('aria-expanded', String(row.isOpen));
      line.append(bytesLine(row.label), element('span', 'size', formatCount(row.count)));
    } else if (row.kind === 'more') line.append(`Show more (${formatCount(row.count)})`);
    else line.append(`Search the other ${counted(row.count, 'key')}`);
    return element('li', '', line);
  }

  private onClick(row: TreeRow): void {
    if (row.kind === 'key') this.select({ kind: 'key', name: row.key });
    else if (row.kind === 'queue') this.select({ kind: 'queue', name: row.name });
    else if (row.kind === 'omitted') {
      const typed = piecesOf(literal(row.prefix)).map(({ text }) => text);
      this.search.value = `${typed.join('')}*`;
      this.search.focus();
      this.search.setSelectionRange(this.search.value.length - 1, this.search.value.length - 1);
    } else {
      if (row.kind === 'folder') this.tree.setOpen(row.prefix, !row.isOpen);
      else this.tree.showMore(row.prefix);
      this.arrange();
    }
  }

  /** The arrow keys move through the rows, and open and close folders. */
  private onKey(event: KeyboardEvent): void {
    const line = event.target as HTMLElement;
    const item = line.parentElement!;
    const next = { ArrowDown: item.nextElementSibling, ArrowUp: item.previousElementSibling };
    const expanded = { ArrowRight: 'false', ArrowLeft: 'true' }[event.key];
    if (event.key === 'ArrowDown' || event.key === 'ArrowUp') {
      event.preventDefault();
      next[event.key]?.querySelector('button')?.focus();
    } else if (expanded === line.getAttribute('aria-expanded')) line.click();
  }
}

type FactTexts = readonly [type: string, size: string, ttl: string];

function factTexts(facts: KeyFacts | null | undefined): FactTexts {
  if (facts === null || facts === undefined) return ['', '', ''];
  const { bytes, ttlMs, type } = facts;
  const size = bytes === null ? '' : formatBytes(bytes).replace('bytes', 'B');
  return [type, size, ttlMs === null ? '' : `TTL ${formatDuration(ttlMs)}`];
}
