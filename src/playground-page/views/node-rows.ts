import type { LiveCluster } from '../../page/live-cluster.ts';
import { adviceFor } from '../../page/state/advice.ts';
import { roleOf } from '../../page/state/roles.ts';
import { button, byId, element, setText } from '../../page/views/dom.ts';
import type { Action, ActionName } from '../../playground/actions.ts';
import type { NodeView, View } from '../../playground/view.ts';
import { LogCells } from './log-cells.ts';

/** How many log entries a row shows. Fewer wouldn't show how logs differ, and more don't fit. */
const CELLS = 7;

const TEXTS = {
  kill: 'Kill',
  start: 'Start',
  freeze: 'Freeze',
  continue: 'Continue',
  'cut-off': 'Cut off',
  connect: 'Reconnect',
  power: 'Cut the power',
  tear: 'Cut the power during a write',
  fill: 'Fill the disk',
  free: 'Free the disk',
  slow: 'Slow disk',
  fast: 'Fast disk',
  far: 'Move far away',
  near: 'Move back',
  remove: 'Remove from the cluster',
} as const satisfies Partial<Record<ActionName, string>>;
type NodeAction = keyof typeof TEXTS;

const MAIN: Record<NodeView['condition'], readonly NodeAction[]> = {
  runs: ['kill', 'freeze', 'cut-off'],
  frozen: ['continue', 'kill'],
  'cut-off': ['connect', 'kill'],
  stopped: ['start'],
};

export type Do = (action: Action) => void;

/** One row for each node, with its name and role, its line in the diagram, its log, and its buttons. */
export class NodeRows {
  private readonly rows = new Map<string, NodeRow>();
  private readonly act: Do;

  private readonly clients = new ClientRow();

  constructor(act: Do) {
    this.act = act;
    byId('nodes').append(this.clients.element);
  }

  update(view: View, cluster: LiveCluster): void {
    this.clients.update(view);
    const names = view.nodes.map(({ name }) => name);
    for (const [name, row] of this.rows) {
      if (names.includes(name)) continue;
      row.remove();
      this.rows.delete(name);
    }
    const last = Math.max(...view.nodes.map(({ appended }) => appended));
    const marked = new Set(view.verdicts.flatMap(({ entry }) => (entry === null ? [] : [entry])));
    for (const node of view.nodes) {
      let row = this.rows.get(node.name);
      if (row === undefined) {
        row = new NodeRow(node.name, this.act);
        this.rows.set(node.name, row);
        byId('nodes').append(row.element);
      }
      row.update(node, cluster, Math.max(1, last - CELLS + 1), marked);
    }
  }

  /**
   * Where the diagram draws the line of a node: in its row, or in a list of its own on a small screen.
   * @param name null: the clients
   */
  laneOf(name: string | null): HTMLElement | null {
    const row = name === null ? this.clients : this.rows.get(name);
    if (row === undefined) return null;
    return row.lane.offsetParent === null ? row.smallLane : row.lane;
  }
}

/** The row of the clients, with the latest command and its reply. */
class ClientRow {
  readonly element = element('li', 'node clients');
  readonly lane = element('div', 'lane-place');
  readonly smallLane = smallLane('');
  private readonly question = element('span', 'question');
  private readonly answer = element('span', 'answer');

  constructor() {
    this.element.append(
      element('div', 'who', element('span', 'name', 'Clients')),
      this.lane,
      element('div', 'told', this.question, this.answer),
    );
  }

  update({ calls }: View): void {
    const last = calls.at(-1);
    setText(this.question, last === undefined ? 'No command yet' : shorten(last.line));
    setText(this.answer, last === undefined ? '' : shorten(last.answer ?? 'waits for its answer'));
    this.answer.dataset['outcome'] = last?.outcome ?? '';
  }
}

function smallLane(name: string): HTMLElement {
  const lane = element('span', 'small-lane');
  byId('lanes').append(element('li', '', element('span', '', name), lane));
  return lane;
}

const shorten = (text: string): string => (text.length <= 60 ? text : `${text.slice(0, 57)}…`);

class NodeRow {
  readonly element = element('li', 'node');
  readonly lane = element('div', 'lane-place');
  readonly smallLane: HTMLElement;
  private readonly role = element('span', 'role');
  private readonly vote = element('span', 'vote');
  private readonly log = new LogCells();
  private readonly actions = element('div', 'actions');
  private readonly more = element('div', 'more');
  private readonly meaning = element('p', 'meaning');
  private readonly details: HTMLElement;
  private readonly opener: HTMLButtonElement;
  private readonly name: string;
  private readonly act: Do;
  private shown = '';

  constructor(name: string, act: Do) {
    this.name = name;
    this.act = act;
    this.smallLane = smallLane(name);
    this.opener = button('opener', name, () => {
      this.details.hidden = !this.details.hidden;
      this.opener.ariaExpanded = String(!this.details.hidden);
    });
    this.opener.ariaExpanded = 'false';
    this.actions.role = 'group';
    this.actions.ariaLabel = `Actions on ${name}`;
    this.details = element('div', 'details', this.meaning, this.more);
    this.details.hidden = true;
    this.element.append(
      element('div', 'rail', element('div', 'mark')),
      element('div', 'who', this.opener, this.role, this.vote),
      this.lane,
      this.log.element,
      this.actions,
      this.details,
    );
  }

  update(node: NodeView, cluster: LiveCluster, first: number, marked: ReadonlySet<number>): void {
    const live = cluster.nodes.find(({ name }) => name === node.name)!;
    const { kind, text } = roleOf(cluster, live);
    if (this.element.dataset['kind'] !== kind) this.element.dataset['kind'] = kind;
    setText(this.role, node.isVoter || node.condition === 'stopped' ? text : 'learns');
    setText(this.vote, voteText(node));
    this.vote.classList.toggle('unsaved', !node.isVoteOnDisk);
    this.log.update(node.entries, first, CELLS, marked);
    const { meaning } = adviceFor(live, 0, true);
    setText(this.meaning, node.trouble ?? meaning);
    this.showActions(node);
  }

  remove(): void {
    this.element.remove();
    this.smallLane.parentElement!.remove();
  }

  private showActions({ condition, isFilled }: NodeView): void {
    const shown = `${condition} ${isFilled}`;
    if (shown === this.shown) return;
    this.shown = shown;
    const hadFocus = this.actions.contains(document.activeElement);
    this.actions.replaceChildren(...MAIN[condition].map((action) => this.action(action)));
    const isUp = condition !== 'stopped';
    const others: readonly NodeAction[] = [
      ...(isUp ? (['power', 'tear'] as const) : []),
      isFilled ? 'free' : 'fill',
      'slow',
      'fast',
      'far',
      'near',
      'remove',
    ];
    this.more.replaceChildren(...others.map((action) => this.action(action)));
    // Redrawing removed the focused button. The keyboard continues at the same place.
    if (hadFocus) (this.actions.querySelector('button') ?? this.opener).focus();
  }

  private action(action: NodeAction): HTMLButtonElement {
    const made = button(`action ${action}`, TEXTS[action], () => this.act([action, this.name]));
    made.ariaLabel = `${TEXTS[action]}: ${this.name}`;
    return made;
  }
}

function voteText({ isVoteOnDisk, term, votedFor }: NodeView): string {
  const vote = votedFor === null ? '' : `, voted for ${votedFor}`;
  return `term ${term}${vote}${isVoteOnDisk ? '' : ' (not on disk)'}`;
}
