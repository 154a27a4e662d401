import { button, byId, element } from '../../page/views/dom.ts';
import type { RecordedMessage } from '../../playground/recording.ts';
import { RULES, type RuleName } from '../../playground/rules.ts';
import { sceneOf } from '../../playground/scenes/scenes.ts';
import type { View } from '../../playground/view.ts';
import { wayOf } from './inspector.ts';
import type { Do } from './node-actions.ts';
import { redraw } from './redraw.ts';
import type { StoryActions } from './story-panel.ts';

const MESSAGES_MAX = 6;
const FATES = { arrived: 'arrived', lost: 'lost', 'held up': 'stuck' } as const;

/** Lists the latest messages, so that they can be opened without a pointer. Heartbeats come last. */
export function showMessages(view: View, inspect: (message: RecordedMessage) => void): void {
  const rank = ({ end, isNotable }: RecordedMessage) =>
    2 * Number(isNotable) + Number(end === null);
  const shown = view.messages
    .toSorted((a, b) => rank(b) - rank(a) || b.id - a.id)
    .slice(0, MESSAGES_MAX);
  redraw(
    byId('messages'),
    shown.map(({ end, id, text }) => [id, end, text]),
    () =>
      shown.map((message) => {
        const made = button('message', '', () => inspect(message));
        made.append(
          element('span', 'way', wayOf(message, view)),
          element('span', 'says', message.text),
          element('span', 'hint', message.end === null ? 'in flight' : FATES[message.end]),
        );
        return element('li', '', made);
      }),
  );
}

/**
 * One button for each pair of nodes, which cuts their link while it is pressed.
 * @param canAdd whether a last button adds a node
 */
export function showLinks({ cuts, nodes }: View, canAdd: boolean, act: Do): void {
  const names = nodes.filter(({ condition }) => condition !== 'removed').map(({ name }) => name);
  const numbers = nodes.map(({ name }) => Number(/\d+$/.exec(name)?.[0] ?? 0));
  const next = `n${Math.max(...numbers) + 1}`;
  const link = (a: string, b: string) => {
    const isCut = cuts.some(([one, other]) => one === a && other === b);
    const made = button('link', `${a}–${b}`, () => act([isCut ? 'join' : 'cut', a, b]));
    made.ariaPressed = String(isCut);
    return made;
  };
  redraw(byId('links'), [names, cuts, canAdd, next], () => [
    ...names.flatMap((a, i) => names.slice(i + 1).map((b) => link(a, b))),
    ...(canAdd ? [button('link', `Add ${next}`, () => act(['add', next]))] : []),
  ]);
}

/** The rules that can be switched off. Each opens the scene that shows why it exists. */
export function showRules(without: RuleName | null, open: StoryActions['open']): void {
  // The build has written a section with each rule's code into the page.
  for (const code of document.querySelectorAll<HTMLElement>('.removed')) {
    code.toggleAttribute('hidden', code.dataset['rule'] !== without);
  }
  redraw(byId('rules'), without, () =>
    (Object.keys(RULES) as RuleName[]).map((name) => {
      const isOff = name === without;
      const verb = isOff ? 'Switch on' : 'Switch off';
      const made = button('action', verb, () => open(sceneOf(name), isOff ? null : name));
      made.ariaLabel = `${verb}: ${RULES[name].text}`;
      return element('li', isOff ? 'off' : '', element('span', '', RULES[name].text), made);
    }),
  );
}
