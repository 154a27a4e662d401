import type { DataCalls, QueryOf } from '../../../page/data/messages.ts';
import { HttpError } from '../reply.ts';
import { dataLimits } from './limits.ts';

/** Checks the form of what a browser sends, before any of it becomes a command. */

type Test = (value: unknown) => boolean;

const matching =
  (form: RegExp): Test =>
  (value) =>
    typeof value === 'string' && form.test(value);
const bytes: Test = (value) => typeof value === 'string' && !/[\u0100-\uffff]/.test(value);
const flag: Test = (value) => typeof value === 'boolean';
const orNull =
  (test: Test): Test =>
  (value) =>
    value === null || test(value);
const list =
  (test: Test, min: number, max: number): Test =>
  (value) =>
    Array.isArray(value) && value.length >= min && value.length <= max && value.every(test);
const object =
  (tests: Readonly<Record<string, Test>>): Test =>
  (value) =>
    typeof value === 'object' &&
    value !== null &&
    Object.entries(tests).every(([name, test]) => test(Reflect.get(value, name)));

const command = list(bytes, 2, 256);

const stage = matching(/^(waiting|delayed|running|failed)$/);

const FORMS: Record<keyof DataCalls, Test> = {
  keys: object({
    cursor: matching(/^\d{1,20}(-[0-9a-f]+)?$/),
    pattern: bytes,
    type: matching(/^[a-z]{0,6}$/),
  }),
  facts: object({ keys: list(bytes, 0, dataLimits.factsMax) }),
  value: object({
    key: bytes,
    from: matching(/^(\d{1,20}(-\d{1,20})?)?$/),
    pattern: bytes,
    name: bytes,
    isReversed: flag,
    group: orNull(bytes),
    revision: orNull(Number.isSafeInteger),
  }),
  queue: object({
    name: bytes,
    stage,
    from: (from) => Number.isSafeInteger(from) && Number(from) >= 0,
  }),
  memory: object({
    seconds: (seconds) =>
      Number.isInteger(seconds) &&
      Number(seconds) >= 0 &&
      Number(seconds) <= dataLimits.memorySecondsMax,
  }),
  job: object({ queue: bytes, id: bytes, stage, action: matching(/^(retry|remove)$/) }),
  edit: object({
    checks: list(object({ command, expected: orNull(bytes) }), 0, 8),
    commands: list(command, 1, 8),
  }),
};

/**
 * Parses and validates a query of the data page.
 * @throws HttpError if the body isn't a query of this kind
 */
export function queryIn<Name extends keyof DataCalls>(name: Name, body: string): QueryOf<Name> {
  try {
    const query = JSON.parse(body);
    if (FORMS[name](query)) return query;
  } catch {
    // Text that isn't JSON gets the same reply as JSON of the wrong form.
  }
  throw new HttpError(400, `This is not a valid query for ${name}.`);
}
