import type { PrefixRow, Writer } from '../../../protocol/prefixes.ts';
import { formatBytes, formatCount } from '../../format.ts';
import { button, element, setText } from '../../views/dom.ts';
import { piecesOf } from '../bytes.ts';
import { ask } from '../data-server.ts';
import type { MemoryPage } from '../messages.ts';
import { tilesOf } from '../treemap.ts';
import { bytesLine, counted, table, tableRow } from './parts.ts';

const SHORT_SECONDS = 5;
const LONG_SECONDS = 60;
/** How many growing rows are explained above the picture. */
const EXPLAINED_MAX = 3;
/** The proportions of the picture. */
const AREA = { x: 0, y: 0, width: 100, height: 36 };

const signed = (change: number, text: (amount: number) => string): string =>
  change === 0 ? '0' : (change < 0 ? '−' : '+') + text(Math.abs(change));
const plain = (bytes: string): string =>
  piecesOf(bytes)
    .map(({ text }) => text)
    .join('');
const placeOf = ({ database, isRest }: PrefixRow): string =>
  `${isRest ? 'the rest, ' : ''}database ${database}`;

/** What fills the memory: a picture and a table of the keys by prefix. It measures only on request,
 *  because that reads every key. */
export class MemoryView {
  readonly element: HTMLElement;
  private readonly summary = element('p', 'summary');
  private readonly progress = element('p', 'hint');
  private readonly body = element('div');
  private measuring = new AbortController();

  constructor() {
    this.progress.role = 'status';
    const actions = element(
      'div',
      'key-actions',
      button('', 'Measure again', () => this.measure([SHORT_SECONDS])),
      button('', 'Watch for a minute', () => this.measure([LONG_SECONDS])),
    );
    const about = element('div', 'about', this.summary, actions);
    const heading = element('div', 'heading', element('h2', '', 'What fills the memory'), about);
    this.element = element(
      'div',
      'memory',
      heading,
      element('div', 'body', this.progress, this.body),
    );
    void this.measure([0, SHORT_SECONDS]);
  }

  /** Ends the measurement, also at the node. */
  close(): void {
    this.measuring.abort();
  }

  private async measure(rounds: readonly number[]): Promise<void> {
    this.close();
    this.measuring = new AbortController();
    const { signal } = this.measuring;
    try {
      for (const seconds of rounds) {
        const text =
          seconds === 0 ? 'Counting the keys …' : `Watching for growth for ${seconds} s …`;
        setText(this.progress, text);
        this.show(await ask('memory', { seconds }, signal));
      }
      setText(this.progress, '');
    } catch (error) {
      if (!signal.aborted) setText(this.progress, (error as Error).message);
    }
  }

  private show(page: MemoryPage): void {
    const { notes, rows, total } = page;
    const lasting = `${formatCount(total.keysWithoutTtl)} without a TTL`;
    setText(
      this.summary,
      `${formatBytes(total.bytes)} in ${counted(total.keys, 'key')}, ${lasting}`,
    );
    this.body.replaceChildren(
      ...notes.map((note) => element('p', 'hint', note)),
      ...(rows.length === 0 ? [] : [growthOf(page), pictureOf(rows), legend(), tableOf(page)]),
    );
  }
}

function writerText({ gateway, host, name, port, user, writes }: Writer): string {
  const [count, address] = [counted(writes, 'write'), `${host}:${port}`];
  if (user === '') return `${count} forwarded by the follower at ${address}`;
  const via = gateway === null ? '' : `, gateway ${gateway}`;
  return plain(
    `${count} by ${name || 'a program without a name'} (user ${user}) at ${address}${via}`,
  );
}

const writersOf = ({ writers }: PrefixRow): readonly HTMLElement[] =>
  (writers ?? []).map((writer) => element('small', 'writer', writerText(writer)));

function growthOf({ durationMs, growing, rows }: MemoryPage): HTMLElement {
  if (durationMs === null) return element('div');
  const time = `${Math.round(durationMs / 1000)} s`;
  if (growing.length === 0) return element('p', 'hint', `Nothing grew steadily in ${time}.`);
  const items = growing.slice(0, EXPLAINED_MAX).map((at) => {
    const row = rows[at]!;
    const { bytes, keysWithoutTtl } = row.growth!;
    const keys = keysWithoutTtl > 0 ? `, +${counted(keysWithoutTtl, 'key')} without a TTL` : '';
    const text = `Growing in ${placeOf(row)}: ${signed(bytes, formatBytes)} in ${time}${keys}`;
    return element('li', '', bytesLine(row.pattern), element('p', '', text), ...writersOf(row));
  });
  return element('ul', 'growing', ...items);
}

/** Each tile's area is its row's bytes. The table has the same figures for screen readers. */
function pictureOf(all: readonly PrefixRow[]): HTMLElement {
  const rows = all.filter(({ bytes }) => bytes > 0);
  const sizes = rows.map(({ bytes }) => bytes);
  const tiles = tilesOf(sizes, AREA).map(({ x, y, width, height }, at) => {
    const row = rows[at]!;
    const size = `${row.growth?.isSteady ? '▲ ' : ''}${formatBytes(row.bytes)}`;
    const facts = `${size} · ${placeOf(row)}`;
    const label = element('div', 'tile-label', bytesLine(row.pattern), element('small', '', facts));
    const tile = element('div', row.growth?.isSteady ? 'tile grows' : 'tile', label);
    tile.title = `${plain(row.pattern)}\n${facts}`;
    const shares = {
      left: x / AREA.width,
      top: y / AREA.height,
      width: width / AREA.width,
      height: height / AREA.height,
      '--lasting': row.bytesWithoutTtl / row.bytes,
    };
    for (const [name, share] of Object.entries(shares))
      tile.style.setProperty(name, `${100 * share}%`);
    return tile;
  });
  const picture = element('div', 'treemap', ...tiles);
  picture.ariaHidden = 'true';
  return picture;
}

function legend(): HTMLElement {
  const list = element(
    'ul',
    'treemap-legend',
    element('li', 'lasting', 'without a TTL'),
    element('li', 'expiring', 'with a TTL'),
    element('li', 'grows', 'growing'),
  );
  list.ariaHidden = 'true';
  return list;
}

function tableOf({ durationMs, rows }: MemoryPage): HTMLElement {
  const change = durationMs === null ? [] : [`In ${Math.round(durationMs / 1000)} s`];
  const [made, body] = table('prefixes', ['Prefix', 'Size', 'Keys', 'No TTL', ...change]);
  for (const row of rows) {
    const { growth, largestKey } = row;
    const largest =
      largestKey && row.keys > 1
        ? `; largest key: ${plain(largestKey.key)} (${formatBytes(largestKey.bytes)})`
        : '';
    const about = element('small', '', placeOf(row) + largest);
    const line = tableRow(
      element('div', '', bytesLine(row.pattern), about, ...writersOf(row)),
      formatBytes(row.bytes),
      formatCount(row.keys),
      formatCount(row.keysWithoutTtl),
      ...(growth ? [`${growth.isSteady ? '▲ ' : ''}${signed(growth.bytes, formatBytes)}`] : []),
    );
    line.classList.toggle('grows', growth?.isSteady === true);
    body.append(line);
  }
  return made;
}
