import { Pace } from './pace.ts';
import { Player } from './player.ts';
import { storyOf, storyText } from './story.ts';
import { viewOf } from './view.ts';
import type { PlaybackState, Request } from './worker-messages.ts';

/** The limit on one tick, so that a tab that was in the background doesn't jump ahead. */
const ELAPSED_MAX_MS = 250;

/** The playground of one visitor, as it runs in the worker. It carries out the page's requests. */
export class Session {
  private player: Player;
  private without: ReturnType<typeof storyOf>['without'] = null;
  private readonly pace = new Pace();
  private isPlaying = false;

  constructor(story = '', isStill = false) {
    this.player = this.open(story, isStill);
  }

  receive(request: Request): void {
    const { pace, player } = this;
    switch (request.kind) {
      case 'open':
        this.player = this.open(request.story, request.isStill);
        return;
      case 'play':
        this.isPlaying = request.isPlaying;
        return;
      case 'speed':
        pace.speed = request.speed;
        return;
      case 'step':
        this.isPlaying = false;
        if (request.direction === 'forward') player.step();
        else player.stepBack();
        break;
      case 'go':
        player.goTo(request.atMs);
        break;
      case 'do':
        player.perform(request.action);
        return;
    }
    pace.moved(this.player.stage);
  }

  /** Lets time pass. @returns whether the page has to show something else */
  tick(elapsedMs: number): boolean {
    if (!this.isPlaying) return false;
    const { pace, player } = this;
    const verdicts = player.stage.monitor.verdicts.length;
    const byMs = pace.next(player.stage, Math.min(elapsedMs, ELAPSED_MAX_MS));
    if (byMs > 0) player.advance(player.atMs + byMs);
    // Playback stops at the first violation, so that the visitor sees it.
    const hasNews = player.stage.monitor.verdicts.length > verdicts;
    if (player.stage.isOver || (hasNews && verdicts === 0)) this.isPlaying = false;
    return true;
  }

  /** Prepares checkpoints while the worker is idle. @returns whether there is more to prepare */
  prepare(): boolean {
    return this.player.prepare();
  }

  get playback(): PlaybackState {
    const { isPlaying, pace, player, without } = this;
    const { windowMs } = pace;
    const { story } = player;
    return {
      view: viewOf(player, windowMs),
      windowMs,
      isPlaying,
      scene: typeof story.begins === 'string' ? story.begins : null,
      without,
      story: storyText({ ...story, without }),
    };
  }

  private open(text: string, isStill: boolean): Player {
    const story = storyOf(text);
    const player = new Player(story);
    this.without = story.without;
    // A link to a certain time opens paused at that time.
    this.isPlaying = !isStill && story.atMs === null;
    return player;
  }
}
