import type { Action } from '../actions.ts';
import type { ClusterSettings } from '../cluster-plan.ts';
import type { RuleName } from '../rules.ts';
import type { Acting, Director } from './director.ts';

/** What a visitor may try next. */
export type Suggestion =
  | { readonly kind: 'action'; readonly text: string; readonly action: Action }
  | { readonly kind: 'command'; readonly line: string }
  /** Plays the scene again without its rule. */
  | { readonly kind: 'break'; readonly text: string }
  | { readonly kind: 'scene'; readonly text: string; readonly scene: string };

export interface Scene {
  readonly title: string;
  /** What the scene shows, in one sentence. */
  readonly idea: string;
  readonly cluster?: Partial<ClusterSettings>;
  /** The rule of Raft that prevents the accident in this scene. */
  readonly rule?: RuleName;
  play(director: Director): Acting;
  readonly next: readonly Suggestion[];
}
