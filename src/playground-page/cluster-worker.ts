import { isRuleName, type RuleName } from '../playground/rules.ts';
import type { PlaybackState, Request } from '../playground/worker-messages.ts';

interface ScriptUrlPolicy {
  createScriptURL(name: string): string;
}

/** The browser's Trusted Types API, which TypeScript's library doesn't declare yet. */
declare const trustedTypes:
  | { createPolicy(name: string, rules: ScriptUrlPolicy): ScriptUrlPolicy }
  | undefined;

/** The page's Trusted Types policy allows only these worker scripts. */
const scripts: ScriptUrlPolicy = {
  createScriptURL: (without) =>
    isRuleName(without) ? `cluster-without-${without}.js` : 'cluster.js',
};
const trusted =
  typeof trustedTypes === 'undefined' ? scripts : trustedTypes.createPolicy('cluster', scripts);

/** The state of the playground at one time, as the worker sends it. */
export interface Frame extends PlaybackState {
  /** How many of the page's requests the worker had carried out when it sent this frame. */
  readonly answered: number;
}

/**
 * The page's handle on the worker thread that runs the cluster. Each rule that is switched off needs a
 * worker with another build.
 */
export class ClusterWorker {
  private readonly onPlaybackState: (playback: PlaybackState) => void;
  private readonly onFailure: (reason: string) => void;
  private worker: Worker | null = null;
  private without: RuleName | null = null;
  private asked = 0;
  private answered = 0;
  /**
   * The number of the request that opened the current story. Answers to earlier requests are ignored.
   */
  private opened = 0;
  /** The latest jump in time that the visitor asked for while the worker was busy. */
  private pendingJump: Request | null = null;

  constructor(
    onPlaybackState: (playback: PlaybackState) => void,
    onFailure: (reason: string) => void,
  ) {
    this.onPlaybackState = onPlaybackState;
    this.onFailure = onFailure;
  }

  open(story: string, without: RuleName | null, isStill: boolean): void {
    if (this.worker === null || without !== this.without) this.start(without);
    this.pendingJump = null;
    this.send({ kind: 'open', story, isStill });
    this.opened = this.asked;
  }

  send(request: Request): void {
    if (request.kind === 'go' && this.asked > this.answered) {
      this.pendingJump = request;
      return;
    }
    this.asked++;
    this.worker!.postMessage(request);
  }

  private start(without: RuleName | null): void {
    this.worker?.terminate();
    this.without = without;
    this.asked = 0;
    this.answered = 0;
    const worker = new Worker(trusted.createScriptURL(without ?? ''), { type: 'module' });
    worker.addEventListener('message', ({ data }: MessageEvent<Frame>) => {
      if (worker === this.worker) this.take(data);
    });
    worker.addEventListener('error', ({ message }) => {
      this.onFailure(message ?? 'Its script could not be loaded.');
    });
    this.worker = worker;
  }

  private take(frame: Frame): void {
    this.answered = frame.answered;
    const { pendingJump } = this;
    if (pendingJump !== null && this.answered === this.asked) {
      this.pendingJump = null;
      this.send(pendingJump);
    }
    if (this.answered >= this.opened) this.onPlaybackState(frame);
    this.worker!.postMessage('seen');
  }
}
