import type { EventPublisher } from '../../src/kv/changes/event-publisher.ts';
import type { KeyWriter } from '../../src/kv/changes/key-writer.ts';
import type { CommandContext } from '../../src/kv/command-context.ts';
import type { EntryScope } from '../../src/kv/entry-scope.ts';
import type { Observers } from '../../src/kv/observers.ts';
import type { ReplicatedState } from '../../src/kv/replicated-state.ts';
import type { StateView } from '../../src/kv/state-view.ts';

/* The compiler checks the rules of "Owners" in docs/internals/applying.md. Its error names the member
 * that breaks one. */

type None<Names extends never> = Names;
type MembersOf<T> = T extends unknown ? keyof T : never;
type IsSame<A, B> =
  (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false;
type AssignableFieldsOf<T> = T extends unknown
  ? {
      [K in keyof T]: T[K] extends (...args: never) => unknown
        ? never
        : IsSame<Pick<T, K>, Readonly<Pick<T, K>>> extends true
          ? never
          : K;
    }[keyof T]
  : never;

type Owner = ReplicatedState | Observers | EntryScope | EventPublisher | KeyWriter;
type HandedOut = StateView | CommandContext | CommandContext['entry' | 'cluster' | 'events'];
type OfMachine =
  | 'apply'
  | 'restore'
  | 'begin'
  | 'end'
  | 'actAs'
  | 'fixRevision'
  | 'raiseFeatureLevel'
  | `advance${string}`;

export type NoFieldIsAssignable = None<AssignableFieldsOf<Owner | HandedOut | StateView['users']>>;
export type OnlyCommandsChangeUsers = None<
  Extract<keyof StateView['users'], 'set' | 'delete' | OfMachine>
>;
export type OnlyTheMachineDrivesTheState = None<Extract<MembersOf<HandedOut>, OfMachine>>;
