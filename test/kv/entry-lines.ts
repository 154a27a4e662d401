import assert from 'node:assert/strict';
import { defaultLimits } from '../../src/base/limits.ts';
import { type Allowance, packAllowance } from '../../src/base/log/allowance.ts';
import { writeAllowance, writeCeiling, writeMemoryLimit } from '../../src/base/log/command-time.ts';
import { ENTRY_HEADER_BYTES, type Entry, EntryType, sealEntry } from '../../src/base/log/entry.ts';
import { FEATURE_LEVEL } from '../../src/base/log/feature-level.ts';
import { index, term } from '../../src/base/log/ids.ts';
import {
  type CommandSession,
  type CommandUser,
  encodeCommand,
  stampTime,
} from '../../src/kv/commands/command.ts';
import { replicatedCommand } from '../../src/kv/commands/definitions.ts';
import type { StateMachine } from '../../src/kv/state-machine.ts';
import { argumentsOf } from './commands.ts';

interface Envelope {
  readonly database?: number;
  readonly timeMs?: number;
  readonly ceilingBytes?: number;
  readonly memoryLimitBytes?: number;
  readonly allowance?: Allowance;
  readonly session?: CommandSession;
  readonly user?: CommandUser;
}

/** The next entry for a machine, with the command that a client types as `line`. */
export function nextEntry(machine: StateMachine, line: string, envelope: Envelope = {}): Entry {
  const { timeMs = 1000, ceilingBytes = Number.POSITIVE_INFINITY, session = null } = envelope;
  const args = argumentsOf(line);
  const command = replicatedCommand(args)!.parse(args, { ...defaultLimits, allowFlushall: true });
  assert.ok(command.kind !== 'error', line);
  const record = encodeCommand(command, undefined, FEATURE_LEVEL, session, envelope.user, {
    database: envelope.database ?? 0,
    flushable: 0,
    isSelectRefused: false,
  });
  stampTime(record, timeMs);
  writeCeiling(record, ENTRY_HEADER_BYTES, ceilingBytes);
  if (envelope.memoryLimitBytes !== undefined)
    writeMemoryLimit(record, ENTRY_HEADER_BYTES, envelope.memoryLimitBytes);
  if (envelope.allowance !== undefined)
    writeAllowance(record, ENTRY_HEADER_BYTES, packAllowance(envelope.allowance));
  return sealEntry(record, EntryType.Command, term(1), index(machine.lastApplied + 1));
}

export function applyLines(machine: StateMachine, ...lines: readonly string[]): void {
  for (const line of lines) {
    assert.notEqual(machine.apply(nextEntry(machine, line)).kind, 'error', line);
  }
}

/** `count` words, each made from its number. */
export const words = (count: number, word: (at: number) => string): string =>
  Array.from({ length: count }, (_, at) => word(at)).join(' ');
