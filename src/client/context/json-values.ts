import { utf8Decode } from '../../base/bytes/utf8.ts';
import { RemovedValueError } from '../errors.ts';
import type { Argument } from '../requests/argument.ts';
import { errorFrom } from './caller.ts';
import { storedText } from './codec.ts';
import { jsonOf } from './json-text.ts';
import { isPromise, parsed, type Schema } from './schema.ts';

/** A command that may be sent only once an asynchronous schema has accepted its values. */
export interface Write {
  readonly command: readonly Argument[];
  /** The pending schema check; undefined if there is nothing to wait for. */
  readonly check?: Promise<unknown> | undefined;
}

/** Converts between the values of a collection or queue and their JSON, and applies the schema. */
export class JsonValues<T> {
  private readonly key: string;
  private readonly subject: string;
  private readonly schema: Schema<T> | undefined;

  /** @param subject names the owner of the values in the messages of errors */
  constructor(key: string, schema: Schema<T> | undefined, subject: string = key) {
    this.key = key;
    this.subject = subject;
    this.schema = schema;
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
    const raw = utf8Decode(bytes);
    try {
      return await this.decode(storedText(bytes, this.key));
    } catch (cause) {
      const message = `${errorFrom(cause).message} (the value was removed; see the field raw of this error)`;
      const fields = { key: this.key, raw, bytes: new Uint8Array(bytes) };
      throw Object.assign(new RemovedValueError(message, { cause }), fields);
    }
  }

  /** A command that stores values. @throws UsageError if a read would reject one of them */
  write(values: readonly unknown[], commandFor: (texts: string[]) => readonly Argument[]): Write {
    const texts = values.map((value) => jsonOf(value, this.key, this.subject));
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
