import { formatCount, formatMoment } from '../../format.ts';
import { element, setText } from '../../views/dom.ts';
import { ask } from '../data-server.ts';
import { deleteJob, retryJob } from '../edit-forms.ts';
import type { Bytes, FailedJob, QueueCounts } from '../messages.ts';
import { type OpenForm, rowActions } from './editor.ts';
import type { DetailHost } from './key-view.ts';
import { type LiveRow, LiveRows } from './live-rows.ts';
import { badge, bytesLine, counted, openedRow, opener, Pager, table, tableRow } from './parts.ts';
import { ValueView } from './value-view.ts';

const STATES = ['waiting', 'delayed', 'running', 'failed'] as const satisfies (keyof QueueCounts)[];

/** A queue of `db.queue`: the number of jobs in each state, and the jobs that have failed for good. */
export class QueueView {
  readonly element: HTMLElement;
  private readonly name: Bytes;
  private readonly open: OpenForm | null;
  private readonly summary = element('p', 'summary');
  private readonly counts = STATES.map(() => element('dd', '', '–'));
  private readonly table: HTMLElement;
  private readonly rows: LiveRows;
  private readonly note = element('p', 'nothing');
  private readonly pager: Pager;
  /** The rank of the first job of each page, up to the one that is shown. */
  private readonly starts = [0];
  private jobs: readonly FailedJob[] = [];
  private opened: Bytes | null = null;

  constructor(name: Bytes, host: DetailHost) {
    this.name = name;
    this.open = host.open;
    this.pager = new Pager((step) => {
      if (step === 1) this.starts.push(this.starts.at(-1)! + this.jobs.length);
      else if (this.starts.length > 1) this.starts.pop();
      host.refresh();
    });
    const [whole, body] = table('jobs', ['Job', 'Failed', 'Attempts', 'Error', '']);
    this.table = whole;
    this.rows = new LiveRows(body);
    const about = element('div', 'about', badge('queue'), this.summary);
    const heading = element('div', 'heading', element('h2', '', bytesLine(name)), about);
    const counts = STATES.map((state, i) =>
      element('div', state, element('dt', '', state), this.counts[i]!),
    );
    const title = element('h3', '', 'Failed jobs');
    const parts = [element('dl', 'counts', ...counts), title, whole, this.note, this.pager.element];
    this.element = element('div', '', heading, element('div', 'body', ...parts));
  }

  /** Reads the queue again, and shows it. @throws DataError */
  async refresh(): Promise<void> {
    const from = this.starts.at(-1)!;
    const { counts, failed } = await ask('queue', { name: this.name, from });
    if (from !== this.starts.at(-1)) return;
    for (const [i, state] of STATES.entries()) setText(this.counts[i]!, formatCount(counts[state]));
    this.element.classList.toggle('has-failed', counts.failed > 0);
    const total = STATES.reduce((sum, state) => sum + counts[state], 0);
    setText(this.summary, counted(total, 'job'));
    this.showJobs(failed, from === 0 ? 'No job has failed.' : 'There are no more.');
    const end = from + failed.length;
    const range = `${formatCount(from + 1)}–${formatCount(end)} of ${formatCount(counts.failed)}`;
    this.pager.show(failed.length === 0 ? '' : range, from > 0, end < counts.failed);
  }

  showProblem(text: string): void {
    this.showJobs([], text);
  }

  private showJobs(jobs: readonly FailedJob[], ifNone: string): void {
    this.jobs = jobs;
    this.table.hidden = jobs.length === 0;
    this.note.hidden = jobs.length > 0;
    setText(this.note, ifNone);
    this.render();
  }

  private render(): void {
    const rows = this.jobs.flatMap((job): LiveRow[] => {
      const isOpen = job.id === this.opened;
      const shows = [isOpen, ...Object.values(job)];
      const line = { id: `job ${job.id}`, shows, make: () => this.rowOf(job, isOpen) };
      return isOpen ? [line, { id: 'opened', shows, make: () => detailsRow(job) }] : [line];
    });
    this.rows.show(rows);
  }

  private rowOf({ id, failedAtMs, attempts, error }: FailedJob, isOpen: boolean): HTMLElement {
    const name = opener(id, isOpen, () => {
      this.opened = isOpen ? null : id;
      this.render();
    });
    const time = formatMoment(new Date(failedAtMs));
    const actions = rowActions(this.open, retryJob(this.name, id), deleteJob(this.name, id));
    return tableRow(name, time, String(attempts ?? '?'), bytesLine(error), actions);
  }
}

function detailsRow({ error, payload }: FailedJob): HTMLElement {
  const view = new ValueView(element('span', 'hint', 'Payload'));
  view.show(payload);
  return openedRow(5, element('p', 'job-error', bytesLine(error, 4096)), view.element);
}
