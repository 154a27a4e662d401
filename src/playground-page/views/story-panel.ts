import { button, byId, element, setText } from '../../page/views/dom.ts';
import { RULES, type RuleName } from '../../playground/rules.ts';
import type { Scene } from '../../playground/scenes/scene.ts';
import { SCENES, type SceneName, sceneAfter } from '../../playground/scenes/scenes.ts';
import type { PlaybackState, Progress } from '../../playground/worker-messages.ts';
import type { Do } from './node-actions.ts';
import { redraw } from './redraw.ts';

export interface StoryActions {
  readonly act: Do;
  /** Sends a command for the visitor. */
  readonly ask: (line: string) => void;
  /** Jumps to a moment of the story. */
  readonly jump: (atMs: number) => void;
  /** Opens a scene from its beginning. @param without the rule to switch off */
  readonly open: (scene: SceneName, without: RuleName | null) => void;
}

const SIM_IDEA = 'A run of dkvs sim, with its clients and its faults.';
const FREE =
  'Kill, freeze or cut off nodes, and send commands. Click a node or a message to look inside.';
const INTERRUPTED = `You have taken over, so the scene has stopped. ${FREE}`;

/** Shows the caption of a scene, its progress, and the buttons that lead on. */
export class StoryPanel {
  private readonly actions: StoryActions;

  constructor(actions: StoryActions) {
    this.actions = actions;
  }

  update({ progress, scene: name, without }: PlaybackState): void {
    const { caption, hasEnded, step } = progress;
    const idea = name === null ? SIM_IDEA : SCENES[name].idea;
    setText(byId('idea'), without === null ? idea : `Switched off: ${RULES[without].text}`);
    byId('idea').classList.toggle('broken', without !== null);
    const starting = name === null ? '' : 'The cluster is starting.';
    const own = name === null ? '' : hasEnded || name === 'free' ? FREE : INTERRUPTED;
    setText(byId('caption'), caption === null ? own : caption || starting);
    this.showSteps(progress);
    const state = [name, without, caption === null, hasEnded, step];
    redraw(byId('next'), state, () => (name === null ? [] : this.offers(name, without, progress)));
  }

  private showSteps({ caption, captionsMs, step, stepShare }: Progress): void {
    byId('progress').hidden = captionsMs.length < 2 || caption === null;
    const list = byId('steps');
    redraw(list, captionsMs, () =>
      captionsMs.map((atMs, i) => {
        const made = button('', '', () => this.actions.jump(atMs));
        made.ariaLabel = `Go to step ${i + 1}`;
        return element('li', '', made);
      }),
    );
    for (const [i, item] of [...list.querySelectorAll('li')].entries()) {
      const share = i + 1 === step ? Math.max(0.08, stepShare) : Number(i < step);
      item.style.setProperty('--done', share.toFixed(3));
    }
    setText(byId('step-count'), `${step} of ${captionsMs.length}`);
  }

  private offers(name: SceneName, without: RuleName | null, progress: Progress): readonly Node[] {
    const { act, ask, jump, open } = this.actions;
    const { caption, captionsMs, hasEnded, step } = progress;
    const { rule, suggestions = [] }: Scene = SCENES[name];
    if (!hasEnded && name !== 'free') {
      if (caption === null)
        return [button('primary', 'Restart the scene', () => open(name, without))];
      return [button('primary', 'Next ›', () => jump(captionsMs[step]!))];
    }
    const offers = suggestions.map((one) =>
      one.kind === 'action'
        ? button('suggestion', one.text, () => act(one.action))
        : button('suggestion command', one.line, () => ask(one.line)),
    );
    if (without !== null)
      offers.push(button('suggestion', 'Play it with the rule', () => open(name, null)));
    else if (rule !== undefined)
      offers.push(button('suggestion', rule.offer, () => open(name, rule.name)));
    const next = sceneAfter(name);
    const text = `${name === 'free' ? 'Learn Raft' : 'Next scene'}: ${SCENES[next].title} ›`;
    return [...offers, button('primary next-scene', text, () => open(next, null))];
  }
}
