import { ceilingOf, memoryLimitOf } from '../base/log/command-time.ts';
import { ENTRY_HEADER_BYTES } from '../base/log/entry.ts';
import { asResult, error, type Reply } from '../base/replies/reply.ts';
import type { CommandContext } from './command-context.ts';
import { type AnyOperation, type Command, definitionWithCode } from './commands/definitions.ts';
import { memoryFull, outOfMemory } from './commands/errors.ts';
import { marginEnd } from './memory-margin.ts';
import type { Rules } from './rules.ts';

/*
 * Keeps commands from adding more data than the disks can store.
 *
 * The leader estimates a command's growth from its length before it appends it
 * (replica/space/growth-limit.ts). But COPY, SETRANGE or a script can add far more, and how much depends
 * on entries that aren't applied yet. So the leader also writes into each entry how large the data may
 * become. A command that ends above this ceiling is undone. The ceiling is part of the entry, so all
 * nodes decide alike, whatever their own disks have.
 *
 * If the memory is scarcer than the disks, the entry has its limit instead, which acts like `maxmemory`.
 * The ceiling is then the end of the margin above that limit (memory-margin.ts).
 */

/** The most bytes that a new key takes besides its name and value. */
const OVERHEAD_BYTES = 256;

/**
 * These commands add about as much data as their arguments have, so they run without the cost of an undo.
 * Every other command that can add data is checked against the ceiling, including new ones. The list
 * decides the results of commands, so it must never change.
 */
const ADD_THEIR_ARGUMENTS: ReadonlySet<string> = new Set<Command['kind']>([
  ...(['set', 'setex', 'setnx', 'mset', 'msetnx', 'append', 'incrby', 'incrbyfloat'] as const),
  ...(['hset', 'hsetnx', 'hsetex', 'hgetex', 'hexpire', 'hincrby', 'hincrbyfloat'] as const),
  ...(['sadd', 'smove', 'zadd', 'lpush', 'lset', 'linsert', 'lmove', 'xadd'] as const),
]);

export const aboveCeiling: Reply = asResult(
  error(
    'MISCONF the disks have no room for the data that this command adds: free some space, or delete keys; ' +
      'nothing was applied',
  ),
);

/** Whether a command may add far more data than its own length, so that it must run within
 *  `belowCeiling`. */
export function mayOutgrow(operation: AnyOperation, fields: object, rules: Rules): boolean {
  const command = fields as Command;
  if (command.kind !== 'transaction') return mayOutgrowAlone(operation);
  const inner = command.operations.flatMap(([opcode]) => definitionWithCode(opcode!) ?? []);
  const canUndo = rules.fullSavepoints || !inner.some(({ changesSettings }) => changesSettings);
  return canUndo && inner.some(mayOutgrowAlone);
}

const mayOutgrowAlone = ({ name, needsMemory }: AnyOperation): boolean =>
  needsMemory ? !ADD_THEIR_ARGUMENTS.has(name) : name === 'eval' || name === 'evalsha';

/**
 * Runs a command, and undoes it if it leaves the data larger than the entry's ceiling.
 * @param record the entry. The leader has already allowed the command to add as much as its length.
 */
export function belowCeiling(
  state: CommandContext,
  record: Uint8Array,
  command: () => Reply,
): Reply {
  const limitBytes = memoryLimitOf(record, ENTRY_HEADER_BYTES);
  if (state.rules.boundedScripts && state.cluster.dataBytes > limitBytes)
    return inFullMemory(state, limitBytes, command);
  const isMemory = limitBytes !== Number.POSITIVE_INFINITY;
  const ceilingBytes = isMemory ? marginEnd(limitBytes) : ceilingOf(record, ENTRY_HEADER_BYTES);
  const bytesMax = Math.max(ceilingBytes, state.cluster.dataBytes + record.length + OVERHEAD_BYTES);
  const lackOfMemory = state.rules.fullMemoryError ? memoryFull : outOfMemory;
  let reply = isMemory ? asResult(lackOfMemory) : aboveCeiling;
  state.entry.attempt(() => {
    const result = command();
    if (state.cluster.dataBytes > bytesMax) return false;
    reply = result;
    return true;
  });
  return reply;
}

/**
 * Like `belowCeiling`, if the data is above the memory limit already. `maxmemory` lets a script add data
 * after its first delete, or with the flag `allow-oom`. Here that needs the margin or an overdraft.
 */
function inFullMemory(
  { cluster, entry }: CommandContext,
  limitBytes: number,
  command: () => Reply,
): Reply {
  const bytesBefore = cluster.dataBytes;
  let reply: Reply = memoryFull;
  entry.attempt(() => {
    const hasTaken = entry.takings.watch(() => {
      reply = command();
    });
    const fits = entry.admitGrowth(bytesBefore, limitBytes, hasTaken);
    if (!fits) reply = asResult(memoryFull);
    return fits;
  });
  return reply;
}
