import { button, byId, element, setText } from '../../page/views/dom.ts';
import { RULES, type RuleName } from '../../playground/rules.ts';
import type { Scene, Suggestion } from '../../playground/scenes/scene.ts';
import { SCENES, type SceneName } from '../../playground/scenes/scenes.ts';
import type { Story } from '../../playground/story.ts';
import type { View } from '../../playground/view.ts';
import type { Do } from './node-rows.ts';

export interface StoryActions {
  readonly act: Do;
  /** Sends a command for the visitor. */
  readonly ask: (line: string) => void;
  /** Opens another story. */
  readonly open: (story: Pick<Story, 'begins' | 'without'>) => void;
}

/** Shows the captions of a scene, and afterwards its suggestions. */
export class StoryPanel {
  private readonly actions: StoryActions;
  private shownNext = '';

  constructor(actions: StoryActions) {
    this.actions = actions;
  }

  /** Shows another scene. @param begins null for a run of `dkvs sim` */
  open(begins: SceneName | null, without: RuleName | null): void {
    const scene: Scene | null = begins === null ? null : SCENES[begins];
    const idea = scene?.idea ?? 'A run of dkvs sim, with its clients and its faults.';
    setText(byId('idea'), without === null ? idea : `Switched off: ${RULES[without].text}`);
    byId('idea').classList.toggle('broken', without !== null);
    setText(byId('caption'), '');
    this.shownNext = '';
    byId('next').replaceChildren();
  }

  update(begins: SceneName | null, without: RuleName | null, view: View): void {
    setText(byId('caption'), view.captions.at(-1)?.text ?? '');
    const isOver = view.isPlayed || view.isOver || view.verdicts.length > 0;
    const scene: Scene | null = begins === null ? null : SCENES[begins];
    const next = isOver && scene !== null ? scene.next : [];
    const shown = `${begins} ${without} ${next.length}`;
    if (shown === this.shownNext) return;
    this.shownNext = shown;
    const offers = next.map((suggestion) => this.offer(suggestion, begins!, without));
    byId('next').replaceChildren(
      ...(offers.length > 0 ? [element('span', '', 'Now try:')] : []),
      ...offers,
    );
  }

  private offer(
    suggestion: Suggestion,
    scene: SceneName,
    without: RuleName | null,
  ): HTMLButtonElement {
    const { act, ask, open } = this.actions;
    const { rule }: Scene = SCENES[scene];
    switch (suggestion.kind) {
      case 'action':
        return button('suggestion', suggestion.text, () => act(suggestion.action));
      case 'command':
        return button('suggestion', suggestion.line, () => ask(suggestion.line));
      case 'scene':
        return button('suggestion', suggestion.text, () => {
          open({ begins: suggestion.scene as SceneName, without: null });
        });
      case 'break':
        return without === null
          ? button('suggestion', suggestion.text, () => open({ begins: scene, without: rule! }))
          : button('suggestion', 'Play it with the rule', () =>
              open({ begins: scene, without: null }),
            );
    }
  }
}
