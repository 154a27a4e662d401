import { button, byId, element, setText } from '../../page/views/dom.ts';
import type { NodeView, View } from '../../playground/view.ts';
import { LogCells, type LogWindow } from './log-cells.ts';
import { actionButton, type Do, mainActions } from './node-actions.ts';
import { redraw } from './redraw.ts';
import { narrow } from './screen.ts';

/** How many log entries a row shows. Fewer wouldn't show how logs differ, and more don't fit. */
const CELLS = 6;
const NARROW_CELLS = 5;

/** One row for each node, with its role, its election timer, its buttons and its log. */
export class NodeRows {
  private readonly rows = new Map<number, NodeRow>();
  private readonly clients = new ClientRow();
  private readonly act: Do;
  private readonly inspect: (node: number) => void;

  constructor(act: Do, inspect: (node: number) => void) {
    this.act = act;
    this.inspect = inspect;
    byId('nodes').append(this.clients.element);
  }

  update(view: View): void {
    const { nodes, verdicts } = view;
    this.clients.update(view);
    const isSame = (node: NodeView, i: number) => [...this.rows.values()][i]?.name === node.name;
    if (this.rows.size > nodes.length || !nodes.slice(0, this.rows.size).every(isSame)) {
      for (const row of this.rows.values()) row.element.remove();
      this.rows.clear();
    }
    byId('board').style.setProperty('--nodes', `${nodes.length}`);
    const count = narrow.matches ? NARROW_CELLS : CELLS;
    const first = Math.max(1, ...nodes.map(({ appended }) => appended - count + 1));
    const marked = new Set(verdicts.flatMap(({ entry }) => entry ?? []));
    for (const node of nodes) {
      let row = this.rows.get(node.id);
      if (row === undefined) {
        row = new NodeRow(node.name, this.act, () => this.inspect(node.id));
        this.rows.set(node.id, row);
        byId('nodes').append(row.element);
      }
      row.update(node, { first, count, marked });
    }
  }
}

/** The row of the clients, with the latest command and its reply. */
class ClientRow {
  readonly element = element('li', 'clients');
  private readonly question = element('span', 'question');
  private readonly answer = element('span', 'answer');

  constructor() {
    this.element.append(
      element('span', 'name', 'Clients'),
      element('div', 'told', this.question, this.answer),
    );
  }

  update({ calls }: View): void {
    const last = calls.at(-1);
    const isExplained = last?.outcome === 'reply' && /^explain\b/i.test(last.line);
    const answer = isExplained
      ? `${Math.round(last.answeredAtMs! - last.askedAtMs)} ms`
      : (last?.answer ?? 'waiting …');
    setText(this.question, last?.line.slice(0, 80) ?? '');
    setText(this.answer, last === undefined ? 'no command yet' : `→ ${answer.slice(0, 80)}`);
    this.answer.dataset['outcome'] = last?.outcome ?? '';
  }
}

class NodeRow {
  readonly element = element('li', 'node');
  readonly name: string;
  private readonly ring: HTMLButtonElement;
  private readonly role = element('span', 'role');
  private readonly vote = element('span', 'vote');
  private readonly actions = element('div', 'actions');
  private readonly log: LogCells;
  private readonly act: Do;

  constructor(name: string, act: Do, inspect: () => void) {
    this.name = name;
    this.act = act;
    this.log = new LogCells(name);
    this.ring = button('ring', '', inspect);
    this.ring.append(element('span', '', name));
    this.ring.ariaLabel = `Open ${name}`;
    this.ring.title = `Show the state of ${name}, and more actions`;
    this.actions.role = 'group';
    this.actions.ariaLabel = `Actions on ${name}`;
    const who = element('div', 'who', this.role, this.vote, this.actions);
    this.element.append(this.ring, who, this.log.element);
  }

  update(node: NodeView, window: LogWindow): void {
    const { condition, role, timer } = node;
    const { dataset } = this.element;
    if (dataset['role'] !== (role ?? '')) dataset['role'] = role ?? '';
    if (dataset['condition'] !== condition) dataset['condition'] = condition;
    const left = timer === null ? 0 : Math.min(1, timer.leftMs / timer.maxMs);
    this.ring.style.setProperty('--left', left.toFixed(3));
    const [text, faults] = [roleText(node), errorsOf(node)];
    redraw(this.role, [text, faults], () => [
      element('span', '', text),
      element('span', 'trouble', faults.join(', ')),
    ]);
    redraw(this.vote, [node.term, node.votedFor, node.isVoteOnDisk], () => voteParts(node));
    this.log.update(node, window);
    const actions = mainActions(node);
    redraw(this.actions, actions, () =>
      actions.map((one) => actionButton(one, this.name, this.act)),
    );
  }
}

export function roleText({ condition, isVoter, role }: NodeView): string {
  if (condition === 'stopped' || condition === 'removed') return '';
  if (role === null) return 'starting';
  if (role === 'precandidate') return 'pre-candidate';
  return role === 'follower' && !isVoter ? 'learner' : role;
}

export function errorsOf(node: NodeView): readonly string[] {
  if (node.condition === 'removed') return ['removed'];
  const faults = {
    down: node.condition === 'stopped',
    [node.isHeld ? 'paused' : 'frozen']: node.condition === 'frozen',
    'cut off': node.isCutOff,
    'disk full': node.isDiskFull,
    'log damaged': node.isSuspect,
    'slow disk': node.isSlow,
    far: node.isFar,
  };
  return Object.keys(faults).filter((fault) => faults[fault]);
}

function voteParts({ isVoteOnDisk, term, votedFor }: NodeView): readonly Node[] {
  const state = isVoteOnDisk ? `, voted for ${votedFor}` : ', syncing its vote';
  const vote = votedFor === null ? '' : state;
  return [element('span', '', `term ${term}`), element('span', 'voted', vote)];
}
