import { ReplyError } from '../errors.ts';
import type { Argument } from '../requests/argument.ts';

/**
 * A Lua script of this library. It is always sent with its source: a retry after NOSCRIPT could be
 * overtaken by a later call, and the nodes compile each source only once anyway.
 * @typeParam Key the names of its keys, which are variables in the script
 */
export class Script<Key extends string> {
  readonly source: string;
  private readonly keys: readonly Key[];

  /** @param flags the flags for the script's `#!lua` line, such as `allow-oom` */
  constructor(keys: readonly Key[], body: string, flags = '') {
    const lines = [
      `local call, ${keys.join(', ')} = redis.call, unpack(KEYS)`,
      ...body.split('\n'),
    ];
    // Each call writes the source to the log, so comments and indentation are left out.
    const code = lines.map((line) => line.trim()).filter((line) => !/^(--|$)/.test(line));
    this.source = (flags === '' ? code : [`#!lua flags=${flags}`, ...code]).join('\n');
    this.keys = keys;
  }

  /** The command that runs the script. */
  command(
    keyFor: (name: Key) => Argument,
    args: readonly (Argument | number)[],
    name: 'EVAL' | 'EVAL_RO' = 'EVAL',
  ): readonly Argument[] {
    const words = args.map((arg) => (typeof arg === 'number' ? String(arg) : arg));
    return [name, this.source, String(this.keys.length), ...this.keys.map(keyFor), ...words];
  }
}

/** Lua that sets `now` to the time of the log, in microseconds. */
export const NOW_US = `
  local time = call('TIME')
  local now = time[1] * 1e6 + time[2]`;

/** Lua that sets `now` to the time of the log, in whole milliseconds. */
export const NOW_MS = `
  local time = call('TIME')
  local now = time[1] * 1000 + math.floor(time[2] / 1000)`;

/** The error of a script whose caller no longer holds its lock or job. */
const FENCED = 'FENCED the holder has changed';
export const REFUSE = `return redis.error_reply('${FENCED}')`;

export const isFenced = (error: unknown): boolean =>
  error instanceof ReplyError && error.message.startsWith(FENCED);
