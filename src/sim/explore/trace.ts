import { assert } from '../../base/assert.ts';
import type { RunFailure } from '../run-failure.ts';
import { ModelScript } from './model-script.ts';
import type { Input } from './transitions.ts';

export interface Trace {
  readonly failure: RunFailure;
  /** A transcript that the runner of the goldens replays. */
  readonly text: string;
}

/** Runs the inputs on fresh cores up to the first violation. Null if a message wasn't sent. */
export function replayInputs(
  opening: readonly string[],
  inputs: readonly Input[],
): { readonly script: ModelScript; readonly text: string } | null {
  const script = new ModelScript();
  const blocks: string[] = [];
  const run = (line: string) => blocks.push([line, '----', ...script.run(line), ''].join('\n'));
  for (const line of opening) if (script.failure === null) run(line);
  for (const input of inputs) {
    if (script.failure !== null) break;
    const line = input.message === null ? input.line : script.lineFor(input.message);
    if (line === null) return null;
    run(line);
  }
  run('show');
  return { script, text: blocks.join('\n') };
}

/** Confirms a violation without the search's shortcuts, and leaves out needless inputs. */
export function traceOf(
  opening: readonly string[],
  path: readonly Input[],
  found: RunFailure,
): Trace {
  let inputs = path;
  let best = replayInputs(opening, inputs);
  const invariant = best?.script.failure?.invariant;
  assert(
    invariant !== undefined,
    () =>
      `the search found "${found.invariant}: ${found.text}", but its trace doesn't show that. ` +
      'A field that src/sim/explore/fingerprint.ts ignores may matter',
  );
  for (let at = inputs.length - 1; at >= 0; at--) {
    const fewer = inputs.toSpliced(at, 1);
    const replayed = replayInputs(opening, fewer);
    if (replayed?.script.failure?.invariant !== invariant) continue;
    inputs = fewer;
    best = replayed;
  }
  return { failure: best!.script.failure!, text: best!.text };
}
