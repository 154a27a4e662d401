import { cancelled } from '../sessions/sessions.ts';
import { NO_KEYS } from './command-info.ts';
import { defineCommand } from './definition.ts';
import { fields } from './encoding.ts';

/**
 * `ONCE id sequence` without a command asks for the outcome of an earlier command. It uses the same
 * session and sequence number. So it gets the stored reply if that command was applied, and otherwise
 * takes its number, so that a late copy is never applied.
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
