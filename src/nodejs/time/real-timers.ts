import timers from 'node:timers';

/*
 * Node's own timer functions, for code that runs inside the tests of other programs. A real cluster doesn't
 * stop with their fake timers, so its clients must not either: locks would expire, and a callback that a
 * fake timer drops would be missing for all later tests.
 */

/** The fakes of Jest, Vitest and Sinon lead to their clock, which has the originals. */
interface Fake {
  readonly clock?: Readonly<Record<string, unknown>>;
}

function original<Owner, Name extends keyof Owner & string>(owner: Owner, name: Name): Owner[Name] {
  return ((owner[name] as Fake).clock?.[`_${name}`] as Owner[Name] | undefined) ?? owner[name];
}

interface Timers
  extends Pick<
    typeof timers,
    'setTimeout' | 'clearTimeout' | 'setImmediate' | 'setInterval' | 'clearInterval'
  > {
  readonly nextTick: (callback: () => void) => void;
  /** True if `node:test` has mocked the timers since before this module was loaded. Its mocks are bound
   *  functions that hide the originals. */
  readonly areMocked: boolean;
}

function find(): Timers {
  const found = {
    setTimeout: original(timers, 'setTimeout'),
    clearTimeout: original(timers, 'clearTimeout'),
    setImmediate: original(timers, 'setImmediate'),
    setInterval: original(timers, 'setInterval'),
    clearInterval: original(timers, 'clearInterval'),
  };
  const areMocked = Object.values(found).some(({ name }) => name.startsWith('bound '));
  return { ...found, nextTick: original(process, 'nextTick'), areMocked };
}

let saved = find();

export function realTimers(): Timers {
  if (saved.areMocked) saved = find();
  return saved;
}
