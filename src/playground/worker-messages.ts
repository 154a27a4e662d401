import type { Action } from './actions.ts';
import type { RuleName } from './rules.ts';
import type { SceneName } from './scenes/scenes.ts';
import type { View } from './view.ts';

/**
 * The ratio of simulated to real time. `auto` is slow while something happens, faster in between, and
 * pauses for captions.
 */
export type Speed = 'auto' | number;

/** What the page asks of the worker that runs the cluster. */
export type Request =
  | {
      readonly kind: 'open';
      /** The story, as the fragment of a link. */
      readonly story: string;
      /** The visitor prefers reduced motion: text appears at once, and nothing plays by itself. */
      readonly isStill: boolean;
    }
  | { readonly kind: 'play'; readonly isPlaying: boolean }
  | { readonly kind: 'speed'; readonly speed: Speed }
  | { readonly kind: 'step'; readonly direction: 'forward' | 'back' }
  | { readonly kind: 'go'; readonly atMs: number }
  | { readonly kind: 'do'; readonly action: Action };

/** What the worker tells the page. */
export interface PlaybackState {
  readonly view: View;
  /** How much simulated time the diagram shows. */
  readonly windowMs: number;
  readonly isPlaying: boolean;
  /** Null for a run of `dkvs sim`. */
  readonly scene: SceneName | null;
  readonly without: RuleName | null;
  /** The fragment of a link to this moment. */
  readonly story: string;
}
