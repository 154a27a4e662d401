import assert from 'node:assert/strict';
import { defaultLimits } from '../../../src/base/limits.ts';
import { EntryType, sealEntry } from '../../../src/base/log/entry.ts';
import type { FeatureLevel } from '../../../src/base/log/feature-level.ts';
import { index, term } from '../../../src/base/log/ids.ts';
import { addDecimals, parseDecimal } from '../../../src/base/numbers/decimal.ts';
import type { Reply } from '../../../src/base/replies/reply.ts';
import { encodeCommand, stampTime } from '../../../src/kv/commands/command.ts';
import type { StateMachine } from '../../../src/kv/state-machine.ts';
import { resolveCommand } from '../../../src/protocol/commands/command-table.ts';
import { limitsAt } from '../../kv/earlier/limits.ts';
import { machineOfLevel } from '../../kv/snapshots.ts';
import { itemsOf, replyEnd } from '../../protocol/raw-replies.ts';
import { respOf } from '../../protocol/written.ts';
import { type Words, wordBytes } from './generated-commands.ts';

/** The comparison gives Redis the same limit on values. */
const limits = { ...limitsAt(defaultLimits, 7), allowFlushall: true };

/** Handles requests like a node, without network and log. */
export class InProcess {
  private readonly machine: StateMachine;
  private readonly level: FeatureLevel;

  /** @param level of the cluster. Later ones have larger pages of SCAN than Redis */
  constructor(level: FeatureLevel = 3) {
    this.level = level;
    this.machine = machineOfLevel(level);
  }

  ask(words: Words): Buffer {
    return respOf(this.reply(wordBytes(words)));
  }

  private reply(args: Uint8Array[]): Reply {
    const spec = resolveCommand(args);
    if ('kind' in spec) return spec;
    assert.ok(spec.where === 'replicated');
    const command = spec.parse(args, limits);
    if (command.kind === 'error') return command;
    const at = index(this.machine.lastApplied + 1);
    const record = encodeCommand(command, undefined, this.level);
    stampTime(record, Date.now());
    return this.machine.apply(sealEntry(record, EntryType.Command, term(1), at));
  }
}

/**
 * Requests that DKVS rejects for their size aren't sent to Redis, so that both keep the same data.
 */
export const REFUSED_HERE = [
  / is not supported yet by DKVS: /,
  /^-ERR empty key: /,
  /^-ERR (?:key|value|pattern) is \d+ bytes; the limit is /,
];

/** The elements of an array reply in any order. */
const unordered = (reply: Buffer): string =>
  itemsOf(reply)
    .map((item) => item.toString('latin1'))
    .sort()
    .join('');

export const isError = (reply: Buffer) => reply[0] === 0x2d;

/** The keys of a SCAN reply, without the cursor. */
const pageOf = (reply: Buffer) => reply.subarray(replyEnd(reply, 4));

/** The cursor of SCAN or HSCAN; '' for other commands. */
const cursorIn = ([name = '', first = '', second = '']: Words): string =>
  ({ SCAN: first, HSCAN: second })[name.toUpperCase()] ?? '';

const isWhole = (page: Buffer) => page.toString('latin1').startsWith('*2\r\n$1\r\n0\r\n');

export const bulkText = (reply: Buffer) =>
  reply.toString('latin1', reply.indexOf('\n') + 1, reply.length - 2);

interface Difference {
  readonly why: string;
  readonly explains: (words: Words, ours: Buffer, theirs: Buffer) => boolean;
}

/** How many of its units make a millisecond. */
const TIMES: ReadonlyMap<string, number> = new Map([
  ['TTL', 1000],
  ['PTTL', 1],
  ['EXPIRETIME', 1000],
  ['PEXPIRETIME', 1],
]);

/** Both sides run the same command at different times, but no further apart than this, in ms. */
let apartMs = 0;

export function noteApart(ms: number): void {
  apartMs = Math.max(apartMs, ms);
}

/** Whether both replies are times that differ no more than the clocks of the two sides. */
export function isSameTime([name = '']: Words, ours: Buffer, theirs: Buffer): boolean {
  const unitMs = TIMES.get(name.toUpperCase());
  if (unitMs === undefined) return false;
  const [a, b] = [ours, theirs].map((reply) => Number(reply.toString('latin1', 1)));
  return a! > 0 && b! > 0 && Math.abs(a! - b!) * unitMs <= 2 * apartMs + unitMs;
}

/** The permitted differences. docs/reference/commands.md describes them by command. */
export const differences: readonly Difference[] = [
  { why: 'a time to live depends on the time', explains: isSameTime },
  {
    why: 'DBSIZE counts expired keys in Redis until they are removed',
    explains: ([name = ''], ours, theirs) =>
      name.toUpperCase() === 'DBSIZE' &&
      Number(ours.toString('latin1', 1)) < Number(theirs.toString('latin1', 1)),
  },
  {
    why: 'the name of an unsupported option ends at its first NUL in Redis',
    explains: (_words, ours, theirs) =>
      /^-ERR Unsupported option .*\0/.test(ours.toString('latin1')) &&
      theirs.toString('latin1').startsWith('-ERR Unsupported option '),
  },
  {
    why: 'expiry times after the year 287396 are stored as 2^53 - 1',
    explains: ([name = ''], ours, theirs) => {
      const [a, b] = [ours, theirs].map((reply) => Number(reply.toString('latin1', 1)));
      const unitMs = TIMES.get(name.toUpperCase());
      return unitMs !== undefined && a! * unitMs > 2 ** 52 && b! > a!;
    },
  },
  {
    why: 'arguments are checked whatever the key has',
    explains: ([name = ''], ours, theirs) =>
      /^(GETEX|HSCAN|INCRBYFLOAT|BITCOUNT|BITPOS|LCS)$/i.test(name) &&
      /^(\$-1|:0|:-1|-WRONGTYPE .*|-ERR The specified keys must .*|\*2\r\n\$1\r\n0\r\n\*0)\r\n$/.test(
        theirs.toString('latin1'),
      ) &&
      /invalid expire time|not an integer|not a valid float|syntax error|invalid cursor|use IDX/.test(
        ours.toString('latin1'),
      ),
  },
  {
    why: 'Redis limits the table of LCS by its longest value, which the comparison has lowered',
    explains: ([name = ''], ours, theirs) =>
      name.toUpperCase() === 'LCS' &&
      (!isError(ours) || ours.includes('these values are too long for LCS')) &&
      theirs.toString('latin1').includes('memory for LCS exceeds proto-max-bulk-len'),
  },
  {
    why: 'KEYS has no order in Redis',
    explains: ([name = ''], ours, theirs) =>
      name.toUpperCase() === 'KEYS' && !isError(theirs) && unordered(ours) === unordered(theirs),
  },
  {
    why: 'a whole SCAN has no order in Redis',
    explains: ([name = ''], ours, theirs) =>
      name.toUpperCase() === 'SCAN' &&
      !isError(ours) &&
      !isError(theirs) &&
      unordered(pageOf(ours)) === unordered(pageOf(theirs)),
  },
  {
    why: 'a SCAN that starts or stops in the middle returns other keys',
    explains: ([name = '', start = ''], ours, theirs) =>
      name.toUpperCase() === 'SCAN' &&
      !isError(ours) &&
      !isError(theirs) &&
      (!/^\+?0*$/.test(start) || !isWhole(ours) || !isWhole(theirs)),
  },
  {
    why: 'a negative cursor is none (nor is it in Redis 8)',
    explains: (words, ours) =>
      cursorIn(words).startsWith('-') && ours.toString('latin1') === '-ERR invalid cursor\r\n',
  },
  {
    why: 'a cursor ends at its first NUL in Redis',
    explains: (words, ours) =>
      cursorIn(words).includes('\0') && ours.toString('latin1') === '-ERR invalid cursor\r\n',
  },
  {
    why: 'a hash with more than 128 fields or a long one has no order in Redis',
    explains: ([name = ''], ours, theirs) =>
      /^H(GETALL|KEYS|VALS)$/i.test(name) &&
      !isError(theirs) &&
      unordered(ours) === unordered(theirs),
  },
  {
    why: 'HSCAN returns a large hash in another order, and in other pages',
    explains: ([name = ''], ours, theirs) =>
      name.toUpperCase() === 'HSCAN' && !isError(ours) && !isError(theirs),
  },
  {
    why: 'HRANDFIELD may return any fields',
    explains: ([name = ''], ours, theirs) =>
      name.toUpperCase() === 'HRANDFIELD' && ours[0] === theirs[0] && !isError(ours),
  },
  {
    why: 'RANDOMKEY may return any',
    explains: ([name = ''], ours, theirs) =>
      name.toUpperCase() === 'RANDOMKEY' && ours[1] !== 0x2d && theirs[1] !== 0x2d,
  },
  {
    why: 'INCRBYFLOAT is exact, and Redis has 64 bits of mantissa',
    explains: ([name = ''], ours, theirs) =>
      name.toUpperCase() === 'INCRBYFLOAT' &&
      !isError(ours) &&
      !isError(theirs) &&
      agreeTo60Bits(bulkText(ours), bulkText(theirs)),
  },
];

/** Whether two decimals differ by less than their 60th bit or their last digit. */
function agreeTo60Bits(a: string, b: string): boolean {
  const [x, y] = [parseDecimal(a), parseDecimal(b)];
  assert.ok(x !== null && x !== 'infinite' && y !== null && y !== 'infinite');
  const difference = addDecimals(x, { units: -y.units, scale: y.scale })!;
  const magnitude = (n: bigint) => (n < 0n ? -n : n);
  const scale = 10n ** BigInt(difference.scale - x.scale);
  const bound =
    (magnitude(x.units) * scale) / 2n ** 60n + 10n ** BigInt(difference.scale) / 10n ** 17n;
  return magnitude(difference.units) <= bound;
}
