import type { Action } from './actions.ts';
import type { RuleName } from './rules.ts';
import type { SceneName } from './scenes/scenes.ts';
import type { View } from './view.ts';

/**
 * The ratio of simulated to real time. `auto` is slow while something happens, and faster in between. At
 * every speed, time pauses for captions.
 */
export type Speed = 'auto' | number;

/** What the page asks of the worker that runs the cluster. */
export type Request =
  | {
      readonly kind: 'open';
      /** The story, as the fragment of a link. */
      readonly story: string;
      /** Whether the visitor prefers reduced motion: text appears at once, and nothing plays by
       *  itself. */
      readonly isStill: boolean;
    }
  | { readonly kind: 'play'; readonly isPlaying: boolean }
  | { readonly kind: 'speed'; readonly speed: Speed }
  | { readonly kind: 'step'; readonly direction: 'forward' | 'back' }
  | { readonly kind: 'go'; readonly atMs: number }
  | { readonly kind: 'do'; readonly action: Action };

/** How far the scene has come. */
export interface Progress {
  /** When each caption of the scene appears. */
  readonly captionsMs: readonly number[];
  /** How many captions have appeared, and how much of the time up to the next is over, from 0 to 1. */
  readonly step: number;
  readonly stepShare: number;
  /** The current caption; null once the visitor has acted, because it may no longer be true. */
  readonly caption: string | null;
  /** Whether the scene has shown its result. */
  readonly hasEnded: boolean;
}

/** What the worker tells the page. */
export interface PlaybackState {
  readonly view: View;
  readonly progress: Progress;
  /** How much simulated time the diagram shows. */
  readonly windowMs: number;
  readonly isPlaying: boolean;
  /** The moment up to which the story is being replayed after a long jump; null otherwise. */
  readonly goalMs: number | null;
  /** The name of the scene; null for a run of `dkvs sim`. */
  readonly scene: SceneName | null;
  readonly without: RuleName | null;
  /** The fragment of a link to this moment. */
  readonly story: string;
  /** The parts of the opened link that are invalid, and were left out. */
  readonly unread: readonly string[];
}
