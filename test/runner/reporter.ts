import { AssertionError } from 'node:assert';
import { inspect } from 'node:util';
import { takeCpuMsOf } from './cpu-time.ts';
import { evidenceFor } from './evidence.ts';
import { fileHasEnded } from './file-sequence.ts';
import { type Failure, send, type TestResult } from './messages.ts';
import { sourcePlace, sourceStack } from './source-place.ts';

type TestError = Error & { readonly failureType?: string };

/** The parts of Node's test events that are used here. */
interface TestEvent {
  readonly type: string;
  readonly data: {
    readonly name: string;
    readonly nesting: number;
    readonly file?: string;
    readonly line?: number;
    readonly column?: number;
    readonly skip?: string | boolean;
    readonly details: {
      readonly duration_ms: number;
      readonly type?: string;
      readonly error?: TestError;
    };
  };
}

/** A reporter for Node's test runner, in the process of the tests. It sends each result to the runner. */
async function* report(events: AsyncIterable<TestEvent>): AsyncGenerator<string> {
  /** The test that runs now, after its file and its suites. */
  const running: string[] = [];
  /** The same for the test whose result comes next. */
  const reported: string[] = [];
  for await (const { type, data } of events) {
    if (type === 'test:dequeue') {
      running.splice(data.nesting, Number.POSITIVE_INFINITY, data.name);
      send({ kind: 'running', name: running.slice(1).join(' > ') });
    } else if (type === 'test:start') {
      reported.splice(data.nesting, Number.POSITIVE_INFINITY, data.name);
    } else if (type === 'test:pass' || type === 'test:fail') {
      const hasPassed = type === 'test:pass';
      // Otherwise, only an error after the end of its test sets it (leftovers.ts).
      if (!hasPassed) process.exitCode = 0;
      if (data.nesting === 0) {
        await fileHasEnded(problemOf(data.details.error, running.slice(1).join(' > ')));
        continue;
      }
      const path = [...reported.slice(1, data.nesting), data.name];
      const result = resultOf(hasPassed, path, data);
      if (result !== null) send(result);
    }
  }
  yield '';
}

// biome-ignore lint/style/noDefaultExport: Node imports a reporter by this name.
export { report as default };

/**
 * What is wrong with a file, apart from its tests; null if nothing is.
 * @param test the last one that began
 */
function problemOf(error: TestError | undefined, test: string): string | null {
  if (error === undefined || error.failureType === 'subtestsFailed') return null;
  return error.failureType === 'cancelledByParent'
    ? `waits for a promise that nothing can settle: ${test}`
    : `failed outside its tests:\n${errorOf(error)}`;
}

/** @returns null for a suite, unless it has failed by itself */
function resultOf(
  hasPassed: boolean,
  path: readonly string[],
  data: TestEvent['data'],
): TestResult | null {
  const { details, skip, file, line, column } = data;
  const isSkipped = skip !== undefined && skip !== false;
  const kind = details.error?.failureType;
  if (kind === 'subtestsFailed' || (details.type === 'suite' && hasPassed && !isSkipped))
    return null;
  const failed = kind === 'cancelledByParent' ? 'cancelled' : 'failed';
  return {
    kind: 'test',
    path,
    outcome: isSkipped ? 'skipped' : hasPassed ? 'passed' : failed,
    reason: typeof skip === 'string' ? skip : '',
    place: file === undefined ? '' : sourcePlace(file, line ?? 1, column ?? 1),
    ms: details.duration_ms,
    cpuMs: takeCpuMsOf(data.name),
    failure: hasPassed || failed === 'cancelled' ? null : failureOf(details),
  };
}

function failureOf({ error, duration_ms: ms }: TestEvent['data']['details']): Failure {
  return { error: errorOf(error), evidence: evidenceFor(ms) };
}

const errorOf = (error: Error | undefined) => sourceStack(textOf(error?.cause ?? error));

function textOf(cause: unknown): string {
  if (typeof cause === 'string') return cause;
  if (!(cause instanceof AssertionError)) return inspect(cause, { depth: 5, breakLength: 100 });
  const { stack = cause.message, generatedMessage, operator, actual, expected } = cause;
  // A message of the test replaces the comparison. `==` is that of a simple assertion.
  if (generatedMessage || operator === '==' || operator === 'fail') return stack;
  return `${stack}\nactual: ${inspect(actual)}\nexpected: ${inspect(expected)}`;
}
