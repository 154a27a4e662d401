import { RemovedValueError, UsageError, withKey } from '../errors.ts';
import type { Argument } from '../requests/argument.ts';
import { type Caller, errorFrom } from './caller.ts';
import { asText } from './codec.ts';
import { isPromise, parsed, type Schema, withWarning } from './schema.ts';

/** A command that may be sent only once an asynchronous schema has accepted its values. */
export interface Write {
  readonly command: readonly Argument[];
  /** The pending schema check; undefined if there is nothing to wait for. */
  readonly check?: Promise<unknown> | undefined;
}

/** Converts between the values of a collection or queue and their JSON, and applies the schema. */
export class JsonValues<T> {
  private readonly caller: Caller;
  private readonly key: string;
  private readonly subject: string;
  private readonly schema: Schema<T> | undefined;

  /** @param subject names the owner of the values in the messages of errors */
  constructor(caller: Caller, key: string, schema: Schema<T> | undefined, subject: string = key) {
    this.caller = caller;
    this.key = key;
    this.subject = subject;
    const warn = (message: string) => caller.warnOnce(String(schema), `${subject}: ${message}`);
    this.schema = withWarning(schema, warn);
  }

  /**
   * Parses JSON and applies the schema.
   * @throws UsageError if the text isn't JSON, or the schema rejects it
   */
  decode(text: string): T | Promise<T> {
    return parsed(this.schema, text, this.key, this.subject);
  }

  async decodeOrNull(text: string | null): Promise<T | null> {
    return text === null ? null : await this.decode(text);
  }

  /** Decodes the reply of a command that has removed the value. @throws RemovedValueError */
  async decodeRemoved(bytes: Uint8Array | null): Promise<T | null> {
    if (bytes === null) return null;
    const raw = asText.decode(bytes);
    try {
      return await this.decode(raw);
    } catch (cause) {
      const message = `${errorFrom(cause).message} (the value was removed; see the field raw of this error)`;
      const fields = { key: this.key, raw, bytes: new Uint8Array(bytes) };
      throw Object.assign(new RemovedValueError(message, { cause }), fields);
    }
  }

  /** A command that stores values. @throws UsageError if a read would reject one of them */
  write(values: readonly unknown[], commandFor: (texts: string[]) => readonly Argument[]): Write {
    const texts = values.map((value) => checkedJsonOf(this.caller, value, this.key, this.subject));
    const command = commandFor(texts);
    if (this.schema === undefined) return { command };
    const checks: Promise<T>[] = [];
    for (const text of texts) {
      const result = this.decode(text);
      if (!isPromise(result)) continue;
      // If the check of a later value throws, nothing awaits this check, so its rejection is handled
      // here.
      result.then(undefined, () => {});
      checks.push(result);
    }
    return { command, check: checks.length === 0 ? undefined : Promise.all(checks) };
  }
}

/** Converts a value to JSON. @param subject names the value's owner in the error @throws UsageError */
export function jsonOf(value: unknown, key: string, subject: string): string {
  let reason = '';
  try {
    const text = JSON.stringify(value);
    if (text !== undefined) return text;
  } catch (error) {
    reason = `: ${String(error)}`;
  }
  throw withKey(key, new UsageError(`the value of ${subject} can't be stored as JSON${reason}`));
}

/** `jsonOf` with a warning for a Map or a Set, whose entries JSON drops. */
export function checkedJsonOf(
  caller: Caller,
  value: unknown,
  key: string,
  subject: string,
): string {
  const text = jsonOf(value, key, subject);
  if (text.includes('{}') && hasEntries(value)) {
    const problem =
      'has a Map or a Set, which JSON stores as {}. Convert it to an object or an array.';
    caller.warnOnce(problem, `the value of ${key} ${problem}`);
  }
  return text;
}

function hasEntries(value: unknown): boolean {
  if (typeof value !== 'object' || value === null || 'toJSON' in value) return false;
  return value instanceof Map || value instanceof Set
    ? value.size > 0
    : Object.values(value).some(hasEntries);
}
