import { formatCount, formatMs } from '../format.ts';
import type { LiveCluster, LiveCondition, LiveLog, LiveNode, NodeAction } from '../live-cluster.ts';
import { entriesBehind, positionOf, roleOf } from '../state/roles.ts';
import { button, element, setText } from './dom.ts';
import { NodeDetails } from './node-details.ts';

/** Acts on a node. Resolves when that is done, or when the page has shown the failure. */
export type Act = (node: string, action: NodeAction) => Promise<void>;

export const actionTexts: Record<NodeAction, string> = {
  kill: 'Kill',
  start: 'Start',
  freeze: 'Freeze',
  continue: 'Continue',
  'cut-off': 'Cut off',
  connect: 'Reconnect',
  replace: 'Replace',
};

const possibleActions: Record<LiveCondition, readonly NodeAction[]> = {
  runs: ['kill', 'freeze', 'cut-off'],
  frozen: ['continue', 'kill'],
  'cut-off': ['connect', 'kill'],
  stopped: ['start'],
  lost: ['replace'],
  unreachable: ['start', 'kill'],
};

/** The row of one node, with its name and role, its log, its health, and its buttons. */
export class NodeRow {
  readonly element = element('li', 'node');
  private readonly name: string;
  private readonly act: Act;
  private readonly opener: HTMLButtonElement;
  private readonly role = element('span', 'role');
  private readonly position = element('span', 'position');
  private readonly stats = element('span', 'figures');
  private readonly actions = element('div', 'actions');
  private readonly details = new NodeDetails();
  private shownActions = '';

  constructor(name: string, tape: HTMLCanvasElement, act: Act) {
    this.name = name;
    this.act = act;
    this.opener = button('opener', name, () => this.toggle());
    this.opener.ariaExpanded = 'false';
    this.actions.role = 'group';
    this.actions.ariaLabel = `Actions on ${name}`;
    this.element.append(
      element('div', 'rail', element('div', 'mark')),
      element('div', 'who', this.opener, this.role),
      element('div', 'tape', tape),
      element('div', 'how', this.position, this.stats),
      this.actions,
      this.details.element,
    );
  }

  update(cluster: LiveCluster, node: LiveNode): void {
    const { kind, text } = roleOf(cluster, node);
    this.element.dataset['kind'] = kind;
    setText(this.role, text);
    this.showActions(cluster.canAct ? possibleActions[node.condition] : []);
  }

  updateStats(cluster: LiveCluster, node: LiveNode, logs: ReadonlyMap<string, LiveLog>): void {
    const log = logs.get(node.name) ?? null;
    const behind = entriesBehind(cluster, node, logs);
    setText(this.position, positionOf(node, log, behind));
    setText(this.stats, statsOf(node));
    this.details.update(node, log, behind, cluster.canAct);
  }

  private toggle(): void {
    const isOpen = this.details.toggle();
    this.opener.ariaExpanded = String(isOpen);
    this.element.classList.toggle('open', isOpen);
  }

  private showActions(actions: readonly NodeAction[]): void {
    if (this.shownActions === actions.join()) return;
    this.shownActions = actions.join();
    const hadFocus = this.actions.contains(document.activeElement);
    this.actions.replaceChildren(...actions.map((action) => this.actionButton(action)));
    // If redrawing removed the focused button, the focus moves to a new one, for keyboard users.
    if (hadFocus) (this.actions.querySelector('button') ?? this.opener).focus();
  }

  private actionButton(action: NodeAction): HTMLButtonElement {
    const made = button(`action ${action}`, actionTexts[action], async () => {
      if (made.ariaDisabled === 'true') return;
      made.ariaDisabled = 'true';
      await this.act(this.name, action);
      made.ariaDisabled = null;
    });
    made.ariaLabel = `${actionTexts[action]} ${this.name}`;
    return made;
  }
}

function statsOf({ traffic, clients, condition }: LiveNode): string {
  if (condition !== 'runs') return '';
  const parts = [];
  if (traffic?.fsyncMs != null) parts.push(`disk ${formatMs(traffic.fsyncMs)}`);
  if (clients !== null)
    parts.push(`${formatCount(clients)} ${clients === 1 ? 'client' : 'clients'}`);
  return parts.join(' · ');
}
