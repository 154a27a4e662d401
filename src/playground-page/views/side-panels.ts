import { formatMs } from '../../page/format.ts';
import { button, byId, element, setText } from '../../page/views/dom.ts';
import type { RecordedMessage } from '../../playground/recording.ts';
import { RULES, type RuleName } from '../../playground/rules.ts';
import type { Scene } from '../../playground/scenes/scene.ts';
import { SCENES, type SceneName } from '../../playground/scenes/scenes.ts';
import type { PlainVerdict } from '../../playground/verdict-text.ts';
import type { View } from '../../playground/view.ts';
import type { Do } from './node-rows.ts';
import type { StoryActions } from './story-panel.ts';

const MESSAGES_MAX = 8;

/** Lists the messages in flight, with buttons to drop or delay them. */
export class Traffic {
  private readonly act: Do;
  private readonly items = new Map<number, HTMLLIElement>();

  constructor(act: Do) {
    this.act = act;
  }

  update({ messages, nodes }: View): void {
    const nameOf = (id: number) => nodes.find((node) => node.id === id)?.name ?? '?';
    const shown = messages
      .filter(({ end, isNews }) => end === null && isNews)
      .slice(0, MESSAGES_MAX);
    for (const [id, item] of this.items) {
      if (shown.some((message) => message.id === id)) continue;
      item.remove();
      this.items.delete(id);
    }
    for (const message of shown) {
      if (this.items.has(message.id)) continue;
      const item = this.itemOf(message, `${nameOf(message.from)} to ${nameOf(message.to)}`);
      this.items.set(message.id, item);
      byId('messages').append(item);
    }
    byId('quiet').hidden = shown.length > 0;
  }

  private itemOf({ id, text }: RecordedMessage, way: string): HTMLLIElement {
    const offer = (name: 'drop' | 'delay' | 'overtake', title: string) => {
      const made = button('action', title, () => {
        this.act([name, `${id}`]);
        setText(
          decided,
          { drop: 'will be lost', delay: 'will be late', overtake: 'will be overtaken' }[name],
        );
      });
      made.ariaLabel = `${title}: ${text}, ${way}`;
      return made;
    };
    const decided = element('span', 'decided');
    return element(
      'li',
      '',
      element('span', 'way', way),
      element('span', 'says', text, ' ', decided),
      offer('drop', 'Drop'),
      offer('delay', 'Delay'),
      offer('overtake', 'Overtake'),
    );
  }
}

/**
 * One button for each pair of nodes, which cuts their link while it is pressed. The last button adds a
 * node.
 */
export class Links {
  private readonly act: Do;
  private shown = '';

  constructor(act: Do) {
    this.act = act;
  }

  update({ cuts, nodes }: View): void {
    const pairs = nodes.flatMap(({ name }, i) =>
      nodes.slice(i + 1).map((other): readonly [string, string] => [name, other.name]),
    );
    const isCut = (a: string, b: string) => cuts.some(([one, other]) => one === a && other === b);
    const shown = JSON.stringify([pairs, cuts]);
    if (shown === this.shown) return;
    this.shown = shown;
    const focused = document.activeElement?.textContent;
    const buttons = pairs.map(([a, b]) => {
      const made = button('link', `${a}–${b}`, () =>
        this.act([isCut(a, b) ? 'join' : 'cut', a, b]),
      );
      made.ariaPressed = String(isCut(a, b));
      made.title = isCut(a, b) ? 'Cut. Click to join.' : 'Works. Click to cut.';
      return made;
    });
    const numbers = nodes.map(({ name }) => Number(/\d+$/.exec(name)?.[0] ?? 0));
    const next = `n${Math.max(...numbers) + 1}`;
    buttons.push(button('link', `Add ${next}`, () => this.act(['add', next])));
    const hadFocus = byId('links').contains(document.activeElement);
    byId('links').replaceChildren(...buttons);
    if (hadFocus) buttons.find(({ textContent }) => textContent === focused)?.focus();
  }
}

/** The rules that can be switched off, each with the scene that shows why it exists. */
export function showRules(without: RuleName | null, open: StoryActions['open']): void {
  const items = (Object.keys(RULES) as RuleName[]).map((name) => {
    const scene = (Object.keys(SCENES) as SceneName[]).find((one) => {
      const { rule }: Scene = SCENES[one];
      return rule === name;
    })!;
    const isOff = name === without;
    const made = button('action', isOff ? 'Switch on' : 'Switch off', () => {
      open({ begins: scene, without: isOff ? null : name });
    });
    made.ariaLabel = `${isOff ? 'Switch on' : 'Switch off'}: ${RULES[name].text}`;
    return element('li', isOff ? 'off' : '', element('span', '', RULES[name].text), made);
  });
  byId('rules').replaceChildren(...items);
}

/** Shows the violations: one with its explanation, and the titles of the others. */
export class Verdicts {
  private readonly goTo: (atMs: number) => void;
  /** The invariant that the visitor has chosen; null for the latest. */
  private chosen: string | null = null;
  private shown = '';

  constructor(goTo: (atMs: number) => void) {
    this.goTo = goTo;
  }

  update({ checkerError, verdicts }: View): void {
    const shown = `${this.chosen} ${checkerError} ${verdicts.map(({ atMs }) => atMs)}`;
    if (shown === this.shown) return;
    this.shown = shown;
    const section = byId('verdicts');
    section.hidden = verdicts.length === 0 && checkerError === null;
    // The last violation is usually the worst, and the earlier ones are its causes.
    const main = verdicts.find(({ invariant }) => invariant === this.chosen) ?? verdicts.at(-1);
    const items = [];
    if (main !== undefined) items.push(cardOf(main));
    if (checkerError !== null)
      items.push(element('p', '', `The judges no longer follow: ${checkerError}`));
    if (verdicts.length > 0) {
      const moments = verdicts.map((verdict) => {
        const text = `${formatMs(verdict.atMs)}: ${verdict.title}`;
        const made = button('moment', text, () => {
          this.chosen = verdict.invariant;
          this.goTo(verdict.atMs);
        });
        made.ariaPressed = String(verdict === main);
        return element('li', '', made);
      });
      items.push(element('ol', 'moments', ...moments));
    }
    section.replaceChildren(...items);
  }
}

function cardOf({ entry, invariant, meaning, node, text, title }: PlainVerdict): HTMLElement {
  const place = [node, entry === null ? null : `entry ${entry}`].filter((one) => one !== null);
  const what = `${[...place, invariant].join(', ')} in SPEC.md`;
  return element(
    'article',
    'verdict',
    element('h2', '', title),
    element('p', '', meaning),
    element('details', '', element('summary', '', what), element('p', '', text)),
  );
}
