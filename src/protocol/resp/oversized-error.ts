import { unreachable } from '../../base/assert.ts';
import type { Limits } from '../../base/limits.ts';
import { error } from '../../base/replies/reply.ts';
import { tooLongKey, tooLongValue } from '../../kv/commands/checks.ts';
import type { KeyPositions } from '../../kv/commands/command-info.ts';
import { findCommand } from '../commands/command-table.ts';
import { type ErrorReply, tooLong, tooLongLine, tooManyArguments, tooManyKeys } from '../errors.ts';
import { requestLimits } from './request-parser.ts';
import type { OversizedRequest } from './request-skipper.ts';

const NO_MEMORY = error(
  "OOM the command is too long for the node's free memory. Split it, delete keys, or raise the memory limit",
);

/** The error for a request that is too large. It says which limit the request exceeds. */
export function oversizedError({ name, excess }: OversizedRequest, limits: Limits): ErrorReply {
  const spec = findCommand(name);
  const { inlineBytesMax, argumentsMax, bulkBytesMax } = requestLimits(limits);
  switch (excess.kind) {
    case 'line':
      return tooLongLine(inlineBytesMax);
    case 'memory':
      return NO_MEMORY;
    case 'request':
      return tooLong('command', excess.bytes, limits.entryBytesMax);
    case 'arguments': {
      const { count } = excess;
      const takesKeys = spec !== null && spec.keys.last < 0;
      if (!takesKeys) return tooManyArguments(count, argumentsMax);
      return tooManyKeys(Math.ceil((count - 1) / spec.keys.step), limits.commandKeysMax);
    }
    case 'argument': {
      const { index, bytes } = excess;
      if (spec !== null && isKey(spec.keys, index)) return tooLongKey(bytes, limits);
      if (spec?.flags.includes('write')) return tooLongValue('value', bytes, limits);
      const what = index === 0 ? 'command name' : `argument ${index}`;
      return tooLong(what, bytes, bulkBytesMax);
    }
    default:
      return unreachable(excess);
  }
}

function isKey({ first, last, step }: KeyPositions, index: number): boolean {
  if (first === 0 || index < first || (last > 0 && index > last)) return false;
  return (index - first) % step === 0;
}
