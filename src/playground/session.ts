import { momentAfter } from './moment.ts';
import { Pace } from './pace.ts';
import { Player } from './player.ts';
import type { Scene } from './scenes/scene.ts';
import { SCENES, type SceneName } from './scenes/scenes.ts';
import { storyOf, storyText, unreadParts } from './story.ts';
import { viewOf } from './view.ts';
import type { PlaybackState, Progress, Request } from './worker-messages.ts';

/** The most real time that one tick counts, so that a tab that was in the background doesn't jump
 *  ahead. */
const ELAPSED_MAX_MS = 250;

/** The playground of one visitor, as it runs in the worker. It carries out the page's requests. */
export class Session {
  private readonly player: Player;
  private readonly scene: SceneName | null;
  private readonly without: ReturnType<typeof storyOf>['without'];
  private readonly unread: readonly string[];
  private readonly pace = new Pace();
  /** The state of playback. `resting` means that time has stopped at the scene's result until the visitor
   *  acts. */
  private state: 'playing' | 'paused' | 'resting';

  constructor(link = '', isStill = false) {
    const story = storyOf(link);
    this.player = new Player(story);
    this.scene = typeof story.begins === 'string' ? story.begins : null;
    this.without = story.without;
    this.unread = unreadParts(link);
    // A link to a certain time opens paused at that time.
    this.state = !isStill && story.atMs === null ? 'playing' : 'paused';
    this.arrived();
  }

  receive(request: Exclude<Request, { readonly kind: 'open' }>): void {
    const { pace, player } = this;
    // The visitor's next request applies to the moment that the page shows.
    if (request.kind !== 'speed') player.stopJump();
    switch (request.kind) {
      case 'play':
        this.state = request.isPlaying ? 'playing' : 'paused';
        return;
      case 'speed':
        pace.speed = request.speed;
        return;
      case 'step':
        this.state = 'paused';
        if (request.direction === 'forward') player.step();
        else player.stepBack();
        break;
      case 'go':
        if (this.state === 'resting') this.state = 'playing';
        player.jump(request.atMs);
        break;
      case 'do':
        if (!player.perform(request.action)) return;
        if (this.state === 'resting') this.state = 'playing';
        break;
    }
    this.arrived();
  }

  /** Lets time pass. @returns whether the page has to show something else */
  tick(elapsedMs: number): boolean {
    const { pace, player } = this;
    if (player.goalMs !== null) {
      player.continueJump();
      this.arrived();
      return true;
    }
    if (this.state !== 'playing') return false;
    const { simulation } = player;
    const hadVerdict = simulation.monitor.verdicts.length > 0;
    // However fast time passes, it stops at the next caption.
    const stopMs = player.hasActed ? undefined : player.captionsMs.find((ms) => ms > player.atMs);
    const scene: Scene | null = stopMs === undefined ? null : SCENES[this.scene!];
    const byMs = pace.next(simulation, Math.min(elapsedMs, ELAPSED_MAX_MS), scene?.haste ?? 1);
    if (byMs === 0) return true;
    player.advance(Math.min(momentAfter(player.atMs + byMs), stopMs ?? Number.POSITIVE_INFINITY));
    this.arrived();
    // Playback stops at the first violation, because outside a scene no caption would point it out.
    const isFirstVerdict = !hadVerdict && simulation.monitor.verdicts.length > 0;
    if (simulation.isOver || (isFirstVerdict && scene === null)) this.state = 'paused';
    return true;
  }

  /** Prepares checkpoints while the worker is idle. @returns whether more work is waiting */
  prepare(): boolean {
    return this.player.goalMs !== null || this.player.prepare();
  }

  get playback(): PlaybackState {
    const { pace, player, scene, without } = this;
    const windowMs = player.simulation.recording.drawableMs(pace.windowMs);
    return {
      view: viewOf(player, windowMs),
      progress: this.progress,
      windowMs,
      isPlaying: this.state === 'playing' || player.goalMs !== null,
      goalMs: player.goalMs,
      scene,
      without,
      story: storyText({ ...player.story, without }),
      unread: this.unread,
    };
  }

  private get progress(): Progress {
    const { atMs, captionsMs, hasActed, simulation } = this.player;
    const step = simulation.captions.length;
    const [fromMs = 0, toMs = fromMs] = [captionsMs[step - 1], captionsMs[step]];
    const isLast = step === captionsMs.length;
    const movedShare = isLast || step === 0 ? 1 : (atMs - fromMs) / (toMs - fromMs);
    return {
      captionsMs,
      step,
      stepShare: isLast ? 1 : Math.min(1, (this.pace.readShare + movedShare) / 2),
      caption: hasActed ? null : (simulation.captions.at(-1)?.text ?? ''),
      hasEnded: isLast,
    };
  }

  /** Called after time has moved. At a caption, time stands still for reading it. */
  private arrived(): void {
    const { atMs, captionsMs, hasActed, simulation } = this.player;
    const step = hasActed ? -1 : captionsMs.indexOf(atMs);
    const isLast = step === captionsMs.length - 1;
    this.pace.read(step < 0 || isLast ? '' : simulation.captions[step]!.text);
    if (step > 0 && isLast && this.state === 'playing') this.state = 'resting';
  }
}
