import { button } from '../../page/views/dom.ts';
import type { Action, ActionName } from '../../playground/actions.ts';
import type { NodeView } from '../../playground/view.ts';

export type Do = (action: Action) => void;

const TEXTS = {
  kill: 'Kill',
  start: 'Start',
  freeze: 'Freeze',
  continue: 'Resume',
  'cut-off': 'Cut off',
  connect: 'Connect',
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

/** The actions that a node's row offers. */
export function mainActions({ condition, isCutOff }: NodeView): readonly NodeAction[] {
  if (condition === 'removed') return [];
  const link = isCutOff ? 'connect' : 'cut-off';
  if (condition === 'stopped') return ['start', link];
  return ['kill', condition === 'frozen' ? 'continue' : 'freeze', link];
}

/**
 * Lists all actions for a node.
 * @param canRemove false in a run of `dkvs sim`, whose own operators change the members
 */
export function allActions(node: NodeView, canRemove: boolean): readonly NodeAction[] {
  if (node.condition === 'removed') return [];
  return [
    ...mainActions(node),
    ...(node.condition === 'stopped' ? [] : (['power', 'tear'] as const)),
    node.isFilled ? 'free' : 'fill',
    node.isSlow ? 'fast' : 'slow',
    node.isFar ? 'near' : 'far',
    ...(canRemove ? (['remove'] as const) : []),
  ];
}

export function actionButton(action: NodeAction, node: string, act: Do): HTMLButtonElement {
  const made = button(`action ${action}`, TEXTS[action], () => act([action, node]));
  made.ariaLabel = `${TEXTS[action]}: ${node}`;
  return made;
}
