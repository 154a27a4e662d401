import type { Action } from '../actions.ts';
import type { ClusterSettings } from '../cluster-plan.ts';
import type { RuleName } from '../rules.ts';
import type { Acting, Director } from './director.ts';

/** What a visitor may try after a scene. */
export type Suggestion =
  | { readonly kind: 'action'; readonly text: string; readonly action: Action }
  | { readonly kind: 'command'; readonly line: string };

export interface Scene {
  readonly title: string;
  /** What the scene shows, in one sentence. */
  readonly idea: string;
  readonly cluster?: Partial<ClusterSettings>;
  /** The rule of Raft that prevents the accident in this scene, and the button that switches it off. */
  readonly rule?: { readonly name: RuleName; readonly offer: string };
  /** How many times as fast as usual the scene plays between its captions, to last about a minute. */
  readonly haste?: number;
  /** Plays the scene. Its last caption states the result. test/playground/caption-claims.ts checks each
   *  caption. */
  play(director: Director): Acting;
  readonly suggestions?: readonly Suggestion[];
}
