import { element, setText } from '../../page/views/dom.ts';
import type { EntryStage, EntryView, NodeView } from '../../playground/view.ts';

export const STAGES: Readonly<Record<EntryStage, string>> = {
  memory: 'in memory',
  disk: 'on disk',
  committed: 'committed',
  applied: 'applied',
};

export const stageText = ({ isOnDisk, stage }: EntryView): string =>
  isOnDisk || stage === 'memory' ? STAGES[stage] : `${STAGES[stage]}, but only in memory`;

/** board.css has this many colours for terms. */
const COLORS = 5;

/** The indexes that all logs show, so that equal indexes are below each other. */
export interface LogWindow {
  readonly first: number;
  readonly count: number;
  /** The entries that a violation concerns. */
  readonly marked: ReadonlySet<number>;
}

/** The end of a log: one cell for each entry, with its index, its term and its command. */
export class LogCells {
  readonly element = element('ol', 'log');

  constructor(node: string) {
    this.element.ariaLabel = `Log of ${node}`;
  }

  update(node: NodeView, { count, first, marked }: LogWindow): void {
    const cells = this.element.children as HTMLCollectionOf<HTMLElement>;
    while (cells.length > count) cells[count]!.remove();
    while (cells.length < count) {
      const parts = ['index', 'entry-term', 'what'].map((name) => element('span', name));
      this.element.append(element('li', '', ...parts));
    }
    for (const [i, cell] of [...cells].entries()) {
      const { className, texts, title } = cellOf(node, first + i, i === 0);
      const classes = marked.has(first + i) && title !== '' ? `${className} marked` : className;
      if (cell.className !== classes) cell.className = classes;
      if (cell.title !== title) cell.title = title;
      for (const [at, text] of texts.entries()) setText(cell.children[at]!, text);
    }
  }
}

interface Cell {
  readonly className: string;
  readonly texts: readonly [index: string, term: string, what: string];
  readonly title: string;
}

function cellOf({ appended, entries, first }: NodeView, at: number, isFirst: boolean): Cell {
  const entry = entries.find(({ index }) => index === at);
  if (entry !== undefined) {
    const { isOnDisk, stage, term, text } = entry;
    const title = `Entry ${at} of term ${term}: ${text}, ${stageText(entry)}`;
    return {
      className: `${stage} term-${term % COLORS}${isOnDisk ? '' : ' unsynced'}`,
      texts: [`${at}`, `t${term}`, text],
      title,
    };
  }
  if (at < first) {
    const title = `A snapshot has replaced entry ${at}`;
    return { className: 'compacted', texts: [`${at}`, '', 'snap'], title };
  }
  if (isFirst && appended > 0) {
    return { className: 'behind', texts: [`◂ ends at ${appended}`, '', ''], title: '' };
  }
  return { className: 'absent', texts: ['', '', ''], title: '' };
}
