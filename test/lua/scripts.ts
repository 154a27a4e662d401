import { unreachable } from '../../src/base/assert.ts';
import { bytesOf } from '../../src/base/bytes/bytes.ts';
import { sha1Hex } from '../../src/base/bytes/sha1.ts';
import { unpack } from '../../src/base/replies/packed-reply.ts';
import type { Reply } from '../../src/base/replies/reply.ts';
import { type Edition, NEWEST_EDITION } from '../../src/lua/edition.ts';
import { type ScriptLimits, scriptLimits } from '../../src/lua/limits.ts';
import type { CallCommand } from '../../src/lua/redis/redis-library.ts';
import { invalidScriptReply, ScriptRunner } from '../../src/lua/redis/redis-script.ts';

export const KEYS = ['k1'];
export const ARGV = ['a1', 'a2'];

/** As if the server had no commands. */
export const noCommands: CallCommand = () => ({
  kind: 'error',
  text: 'ERR Unknown Redis command called from script',
});

export interface Options {
  readonly keys?: readonly string[];
  readonly argv?: readonly string[];
  readonly call?: CallCommand;
  readonly limits?: Partial<ScriptLimits>;
  readonly edition?: Edition;
}

/** Runs a script as EVAL does. */
export function evaluate(source: string, options: Options = {}): Reply {
  const { keys = KEYS, argv = ARGV, call = noCommands, edition = NEWEST_EDITION } = options;
  const runner = new ScriptRunner(call, edition, {
    ...scriptLimits[edition],
    ...options.limits,
  });
  const script = runner.compile(source);
  if (script.kind === 'invalid') return invalidScriptReply(script);
  return runner.run(script, { sha: sha1Hex(bytesOf(source)), keys, argv, seed: 0 }).reply;
}

const PLACE = / script: [0-9a-f]{40}, on @user_script:(\d+)\.$/;

/** A reply as text: numbers and strings as in Lua, `+` before a status, and `-` before an error,
 *  whose place is only the line. */
export function replyText(reply: Reply): string {
  switch (reply.kind) {
    case 'simple':
      return `+${reply.text}`;
    case 'error':
      return `-${reply.text.replace(PLACE, ' (line $1)')}`;
    case 'integer':
      return String(reply.value);
    case 'bulk':
      return JSON.stringify(reply.bytes);
    case 'null':
      return 'nil';
    case 'array':
      return `{${reply.items.map(replyText).join(', ')}}`;
    case 'packed':
      return replyText(unpack(reply));
    case 'blob':
    case 'by-key':
    case 'null-array':
    case 'double':
    case 'map':
    case 'pairs':
    case 'set':
    case 'verbatim':
    case 'push':
      throw new Error(`no script returns ${reply.kind}`);
    default:
      return unreachable(reply);
  }
}
