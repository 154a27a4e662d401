import { error, type Reply } from '../../base/reply.ts';
import { NO_KEYS } from './command-info.ts';
import { defineCommand } from './definition.ts';
import { fields } from './encoding.ts';

/** A sequence that will never be applied. */
const cancelled = error('CANCELLED the command was not applied, and never will be');

export const isCancelled = (reply: Reply): boolean =>
  reply.kind === 'error' && reply.text === cancelled.text;

/**
 * `ONCE id sequence` without a command. It has a session like the command that it asks about. If that
 * was applied, its reply is in the session. If not, this takes its place there.
 */
export const outcome = defineCommand({
  name: 'outcome',
  syntax: '',
  summary: 'Returns the reply to a command of a session, or cancels it.',
  examples: [],
  exits: [],
  access: 'none',
  arity: 1,
  flags: ['write'],
  keys: NO_KEYS,
  group: 'generic',
  needsMemory: false,
  featureLevel: 2,
  opcode: 80,
  encoding: fields({}),
  parse: () => ({ kind: 'outcome' }),
  apply: () => cancelled,
});
