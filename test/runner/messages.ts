import { readSync, writeSync } from 'node:fs';

/** What a process that runs test files tells the runner, as lines of JSON. */
export type Message =
  /** A test has begun. */
  | { readonly kind: 'running'; readonly name: string }
  /** A long test has reached its next step. */
  | { readonly kind: 'progress' }
  | TestResult
  | FileResult;

export interface TestResult {
  readonly kind: 'test';
  /** The names of its suites and its own. */
  readonly path: readonly string[];
  /** Cancelled: it couldn't run, because a hook of its suite has failed. */
  readonly outcome: 'passed' | 'failed' | 'cancelled' | 'skipped';
  /** Why it was skipped. */
  readonly reason: string;
  /** `test/raft/election.test.ts:12` */
  readonly place: string;
  readonly ms: number;
  readonly cpuMs: number;
  /** Null unless it has failed. */
  readonly failure: Failure | null;
}

export interface Failure {
  /** What was expected, what happened, and where. */
  readonly error: string;
  /** What the test has left to explain itself, such as the last lines of each node's log. */
  readonly evidence: readonly string[];
}

/** All tests and hooks of a file have ended. */
export interface FileResult {
  readonly kind: 'file';
  /** It includes child processes that have ended; 0 if the process has died. */
  readonly cpuMs: number;
  /** Why the file has failed, apart from its tests; null if it hasn't. After a problem, the process exits. */
  readonly problem: string | null;
}

/** The descriptor for messages in both directions. Standard input and output belong to the tests. */
export const MESSAGES_FD = 3;

/** Written at once, so that nothing is lost when the process exits. */
export function send(message: Message): void {
  try {
    writeSync(MESSAGES_FD, `${JSON.stringify(message)}\n`);
  } catch {
    // The runner has ended.
    process.exit(1);
  }
}

/** Restarts the runner's time limit for the current test. */
export const reportProgress = (): void => send({ kind: 'progress' });

/** Waits for the path of the next test file. @returns null if there is none */
export function receiveFile(): string | null {
  const buffer = Buffer.alloc(4096);
  let length = 0;
  while (buffer[length - 1] !== 0x0a) {
    const read = readSync(MESSAGES_FD, buffer, length, buffer.length - length, null);
    if (read === 0) return null;
    length += read;
  }
  return buffer.toString('utf8', 0, length - 1);
}
