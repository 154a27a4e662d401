import { formatCount, formatMoment } from '../../format.ts';
import { button, element, setText } from '../../views/dom.ts';
import { ask } from '../data-server.ts';
import { deleteJob, retryJob } from '../edit-forms.ts';
import type { Bytes, Job, JobStage } from '../messages.ts';
import { type OpenForm, rowActions } from './editor.ts';
import type { DetailHost } from './key-view.ts';
import { type LiveRow, LiveRows } from './live-rows.ts';
import { badge, bytesLine, counted, openedRow, opener, Pager, table, tableRow } from './parts.ts';
import { ValueView } from './value-view.ts';

const STAGES: readonly JobStage[] = ['waiting', 'delayed', 'running', 'failed'];

/** The title of each list, and of its column of times. */
const TITLES: Readonly<Record<JobStage, readonly [list: string, time: string]>> = {
  waiting: ['Waiting jobs', 'Since'],
  delayed: ['Delayed jobs', 'Due'],
  running: ['Running jobs', 'Lease ends'],
  failed: ['Failed jobs', 'Failed'],
};

/** A queue of `db.queue`: the number of jobs in each stage, and a list of those in one of them. */
export class QueueView {
  readonly element: HTMLElement;
  private readonly name: Bytes;
  private readonly open: OpenForm | null;
  private readonly summary = element('p', 'summary');
  private readonly counts = STAGES.map(() => element('span', 'count', '–'));
  private readonly choices: readonly HTMLElement[];
  private readonly title = element('h3');
  private readonly table: HTMLElement;
  private readonly rows: LiveRows;
  private readonly note = element('p', 'nothing');
  private readonly pager: Pager;
  /** The rank of the first job of each page, up to the one that is shown. */
  private starts = [0];
  /** The stage whose jobs are listed; null until the counts are known. */
  private stage: JobStage | null = null;
  private jobs: readonly Job[] = [];
  private opened: Bytes | null = null;

  constructor(name: Bytes, host: DetailHost) {
    this.name = name;
    this.open = host.open;
    this.pager = new Pager((step) => {
      if (step === 1) this.starts.push(this.starts.at(-1)! + this.jobs.length);
      else if (this.starts.length > 1) this.starts.pop();
      host.refresh();
    });
    const [whole, body] = table('jobs', ['Job', 'Failed', 'Attempts', 'Payload', '']);
    this.table = whole;
    this.rows = new LiveRows(body);
    const about = element('div', 'about', badge('queue'), this.summary);
    const heading = element('div', 'heading', element('h2', '', bytesLine(name)), about);
    this.choices = STAGES.map((stage, i) => {
      const choice = button(stage, stage, () => {
        this.choose(stage);
        host.refresh();
      });
      choice.append(this.counts[i]!);
      return choice;
    });
    const parts = [
      element('div', 'counts', ...this.choices),
      this.title,
      whole,
      this.note,
      this.pager.element,
    ];
    this.element = element('div', '', heading, element('div', 'body', ...parts));
  }

  private choose(stage: JobStage): void {
    this.stage = stage;
    this.starts = [0];
    for (const [i, choice] of this.choices.entries())
      choice.ariaPressed = String(STAGES[i] === stage);
    const [list, time] = TITLES[stage];
    setText(this.title, list);
    setText(this.table.querySelectorAll('th')[1]!, time);
    this.showJobs([], '');
    this.pager.show('', false, false);
  }

  /** Reads the queue again, and shows it. @throws DataError */
  async refresh(): Promise<void> {
    const { name, stage } = this;
    const from = this.starts.at(-1)!;
    const { counts, jobs } = await ask('queue', { name, stage: stage ?? 'failed', from });
    if (from !== this.starts.at(-1) || stage !== this.stage) return;
    if (stage === null) {
      this.choose(
        counts.failed > 0 ? 'failed' : (STAGES.find((one) => counts[one] > 0) ?? 'waiting'),
      );
      return this.refresh();
    }
    for (const [i, one] of STAGES.entries()) setText(this.counts[i]!, formatCount(counts[one]));
    this.element.classList.toggle('has-failed', counts.failed > 0);
    const total = STAGES.reduce((sum, one) => sum + counts[one], 0);
    setText(this.summary, counted(total, 'job'));
    this.showJobs(jobs, from === 0 ? `There are no ${stage} jobs.` : 'There are no more.');
    const end = from + jobs.length;
    const range = `${formatCount(from + 1)}–${formatCount(end)} of ${formatCount(counts[stage])}`;
    this.pager.show(jobs.length === 0 ? '' : range, from > 0, end < counts[stage]);
  }

  showProblem(text: string): void {
    this.showJobs([], text);
  }

  private showJobs(jobs: readonly Job[], ifNone: string): void {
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

  private rowOf({ id, atMs, attempts, error, payload }: Job, isOpen: boolean): HTMLElement {
    const name = opener(id, isOpen, () => {
      this.opened = isOpen ? null : id;
      this.render();
    });
    const time = atMs === 0 ? '–' : formatMoment(new Date(atMs));
    const retry = this.stage === 'failed' ? [retryJob(this.name, id)] : [];
    const actions = rowActions(this.open, ...retry, deleteJob(this.name, id, this.stage!));
    const content = element('div', '', bytesLine(payload), errorLine(error));
    return tableRow(name, time, String(attempts ?? '?'), content, actions);
  }
}

const errorLine = (error: Bytes, bytesMax?: number): HTMLElement | '' =>
  error === '' ? '' : element('p', 'job-error', bytesLine(error, bytesMax));

function detailsRow({ error, payload }: Job): HTMLElement {
  const view = new ValueView(element('span', 'hint', 'Payload'));
  view.show(payload);
  return openedRow(5, errorLine(error, 4096), view.element);
}
