import type { ChildProcess } from 'node:child_process';
import { Server, Socket } from 'node:net';
import { setImmediate, setTimeout } from 'node:timers/promises';
import { inspect } from 'node:util';

/** Something that is still open after so many looks will stay open. They take five seconds, and longer on
 *  a busy machine. */
const LOOKS = 50;
const LOOK_MS = 100;

/** The global objects that tests replace parts of. */
const GLOBALS = { globalThis, Math, Date, performance, 'process.env': process.env };

/** Node sets such a property when it is first used. */
const LAZY = Symbol('lazy');

/** The last error that no test has caught. */
let uncaught: unknown;
const remember = (error: unknown) => {
  uncaught = error;
};
process.on('uncaughtExceptionMonitor', remember).on('unhandledRejection', remember);

let stateBefore: ReadonlyMap<string, unknown> = new Map();

/** Called before a test file is loaded. */
export function rememberState(): void {
  stateBefore = globalState();
}

/**
 * What a test file has left behind that could disturb the next one.
 * @returns a sentence whose subject is the file; null if there is nothing
 */
export async function leftovers(): Promise<string | null> {
  const after = globalState();
  const names = [...new Set([...stateBefore.keys(), ...after.keys()])];
  const changed = names.filter((name) => {
    const before = stateBefore.get(name);
    return before !== LAZY && !Object.is(before, after.get(name));
  });
  if (changed.length > 0) return `changed this and didn't restore it:${list(changed)}`;
  for (let look = 0; look < LOOKS; look++) {
    await setImmediate();
    if (process.exitCode === 1) return `had an error after a test had ended:\n${inspect(uncaught)}`;
    if (openKinds().length === 0) return null;
    await setTimeout(LOOK_MS);
  }
  return `didn't close this after its last test:${list(openResources())}`;
}

const list = (items: readonly string[]) => items.map((item) => `\n  ${item}`).join('');

/** What all test files in a process share, by name. */
function globalState(): ReadonlyMap<string, unknown> {
  const state = new Map<string, unknown>([['the current directory', process.cwd()]]);
  for (const [name, object] of Object.entries(GLOBALS)) {
    for (const [key, property] of Object.entries(Object.getOwnPropertyDescriptors(object))) {
      // Packages keep values of their own here, such as `__zod_globalConfig` and `$ark`.
      if (key.startsWith('__') || key === '$ark') continue;
      state.set(`${name}.${key}`, property.get === undefined ? property.value : LAZY);
    }
  }
  for (const event of process.eventNames()) {
    // What happens at the exit doesn't concern the next file.
    if (event === 'exit') continue;
    state.set(`the listeners of process for ${String(event)}`, process.listenerCount(event));
  }
  return state;
}

/** The kinds of everything that would keep this process running. */
function openKinds(): readonly string[] {
  return process.getActiveResourcesInfo().filter((kind) => !/^(Pipe|TTY)Wrap$/.test(kind));
}

/** Timers, sockets, child processes, … */
function openResources(): readonly string[] {
  // Node has no public way to the objects themselves, which tell more.
  const { _getActiveHandles: handles } = process as unknown as { _getActiveHandles?(): unknown[] };
  const described = (handles?.call(process) ?? []).flatMap(describeHandle);
  const others = openKinds().filter(
    (kind) => !/^(TCP|Process|TCPServer|TCPSocket)Wrap$/.test(kind),
  );
  return [...described, ...others];
}

function describeHandle(handle: unknown): readonly string[] {
  if (handle instanceof Server) {
    const address = handle.address();
    return [`a server at ${typeof address === 'object' ? address?.port : address}`];
  }
  if (handle instanceof Socket) {
    const { localPort, remoteAddress, remotePort, connecting } = handle;
    if (localPort === undefined && !connecting) return [];
    return [`a connection from port ${localPort} to ${remoteAddress}:${remotePort}`];
  }
  const { pid, spawnargs } = handle as ChildProcess;
  return spawnargs === undefined ? [] : [`process ${pid}: ${spawnargs.join(' ')}`];
}
