import { element, setText } from '../../page/views/dom.ts';
import type { EntryView } from '../../playground/view.ts';

const STAGES = {
  memory: 'in memory',
  disk: 'on disk',
  committed: 'on a majority',
  applied: 'applied',
};

/**
 * The end of a log: one cell for each entry, with its term. The same place has the same index on all
 * nodes.
 */
export class LogCells {
  readonly element = element('ol', 'log');
  private readonly cells: HTMLLIElement[] = [];

  constructor() {
    this.element.ariaLabel = 'Log';
  }

  /** @param first the index of the first cell @param marked the entries that a violation concerns */
  update(
    entries: readonly EntryView[],
    first: number,
    count: number,
    marked: ReadonlySet<number>,
  ): void {
    while (this.cells.length < count) {
      const cell = element('li', '', element('span', 'what'), element('span', 'entry-term'));
      this.cells.push(cell);
      this.element.append(cell);
    }
    for (const [i, cell] of this.cells.entries()) {
      const entry = entries.find(({ index }) => index === first + i);
      const stage = entry?.stage ?? 'absent';
      const className = marked.has(first + i) && entry !== undefined ? `${stage} marked` : stage;
      if (cell.className !== className) cell.className = className;
      setText(cell.firstElementChild!, entry?.text ?? '');
      setText(cell.lastElementChild!, entry === undefined ? '' : `${entry.term}`);
      const title =
        entry === undefined
          ? ''
          : `Entry ${entry.index} of term ${entry.term}: ${entry.text}, ${STAGES[entry.stage]}`;
      if (cell.title !== title) cell.title = title;
      cell.hidden = i >= count;
    }
  }
}
