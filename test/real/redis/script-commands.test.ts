import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { sha1Hex } from '../../../src/base/bytes/sha1.ts';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { itemsOf } from '../../protocol/raw-replies.ts';
import { firstSeed } from '../../seeds.ts';
import { missingTool } from '../../tools.ts';
import { abortAtLimit } from './abort-at-limit.ts';
import { differences, InProcess, isError, noteApart, REFUSED_HERE } from './differences.ts';
import { CommandGenerator, type Words } from './generated-commands.ts';
import { RedisServer } from './redis-server.ts';

const COUNT = 2500;

/** Commands that scripts treat in a special way. */
const SPECIAL: readonly Words[] = [
  ['PING'],
  ['PING', 'x'],
  ['PING', 'x', 'y'],
  ['ECHO', 'x'],
  ['ECHO'],
  ['SELECT', '0'],
  ['SELECT', '1'],
  ['SELECT', 'x'],
  ['SELECT'],
  ['TIME', 'x'],
  ['EVAL', 'return 1', '0'],
  ['EVALSHA'],
  ['SCRIPT', 'FLUSH'],
  ['MULTI'],
  ['WATCH', 'a'],
  ['CONFIG', 'SET', 'maxmemory', '0'],
  ['PUBLISH', 'channel', 'message'],
  ['SPUBLISH', 'channel'],
];
const SHEBANGS = ['', '', '', '#!lua\n', '#!lua flags=no-writes\n', '#!lua flags=allow-oom\n'];
const PLAIN_NUMBER = /^-?(?:0|[1-9]\d{0,14})(?:\.\d{1,3})?$/;
const PLACE = / script: [0-9a-f]{40}, on @user_script:\d+\.\r\n$/;
const OF_A_LIMIT =
  /^-ERR (?:string exceeds maximum allowed size|these values are too long for LCS)/;
const HEXADECIMAL = /0x/i;

/** A request that runs commands in a script, and returns their replies. */
interface ScriptRequest {
  readonly words: Words;
  readonly commands: readonly Words[];
  /** One command with `redis.call`, whose reply is that of the script. */
  readonly isCall: boolean;
}

class ScriptRequests {
  readonly random: CommandGenerator['random'];
  private readonly generator: CommandGenerator;
  private readonly omitted: RegExp;

  /** @param omitted the names of commands */
  constructor(seed: number, omitted: RegExp) {
    this.omitted = omitted;
    this.generator = new CommandGenerator(seed);
    this.random = this.generator.random;
  }

  next(): ScriptRequest {
    const { random } = this;
    const isCall = random.chance(0.4);
    const commands = Array.from({ length: isCall ? 1 : 1 + random.below(4) }, () => this.command());
    let at = 0;
    const calls = commands.map((words) => {
      const args = words.map((word) => {
        at++;
        const isNumber = PLAIN_NUMBER.test(word) && random.chance(0.3);
        return isNumber ? `tonumber(ARGV[${at}])` : `ARGV[${at}]`;
      });
      return `redis.${isCall ? 'call' : 'pcall'}(${args.join(', ')})`;
    });
    const body = isCall ? calls[0] : `{${calls.join(', ')}}`;
    const source = `${this.generator.pick(SHEBANGS)}return ${body}`;
    const name = random.chance(0.2) ? 'EVAL_RO' : 'EVAL';
    return { words: [name, source, '0', ...commands.flat()], commands, isCall };
  }

  private command(): Words {
    if (this.random.chance(0.1)) return this.generator.pick(SPECIAL);
    const words = this.generator.next();
    // In scripts of Redis, the name of a command ends at its first NUL. Hashes (collections.test.ts) have
    // an order of their own, and tell the type of a key before the limit on memory.
    return /\0|^h/i.test(words[0]!) || this.omitted.test(words[0]!) ? this.command() : words;
  }
}

const isArray = (reply: Buffer) => reply[0] === 0x2a;

/** The result of a transaction's only command. At a limit, the reply is an EXECABORT that quotes it. */
function onlyResultOf(reply: Buffer): Buffer {
  if (isArray(reply)) return itemsOf(reply)[0]!;
  const abort = abortAtLimit(reply);
  assert.equal(abort?.position, 0, reply.toString('latin1'));
  return abort.error;
}

/** An error without the place in the script that `redis.call` adds. */
const withoutPlace = (reply: Buffer): Buffer =>
  Buffer.from(reply.toString('latin1').replace(PLACE, '\r\n'), 'latin1');

/** Whether the reply to one command may differ. */
function isPermitted(words: Words, ours: Buffer, theirs: Buffer): boolean {
  if (ours.equals(theirs)) return true;
  const name = words[0]!.toUpperCase();
  // A hexadecimal number is none here, but one in Redis.
  if (name === 'INCRBYFLOAT' && /not a valid float/.test(ours.toString('latin1'))) {
    return !isError(theirs) || HEXADECIMAL.test(words[2] ?? '');
  }
  return differences.some(({ explains }) => explains(words, ours, theirs));
}

function isSame({ commands, isCall }: ScriptRequest, ours: Buffer, theirs: Buffer): boolean {
  if (isCall || !isArray(ours) || !isArray(theirs)) {
    return isPermitted(commands[0]!, withoutPlace(ours), withoutPlace(theirs));
  }
  const [here, there] = [itemsOf(ours), itemsOf(theirs)];
  for (const [i, words] of commands.entries()) {
    if (!isPermitted(words, here[i]!, there[i]!)) return false;
    // The commands after it may find another number.
    if (words[0]!.toUpperCase() === 'INCRBYFLOAT' && !here[i]!.equals(there[i]!)) return true;
  }
  return true;
}

/**
 * In a transaction, not even pcall hides that a command has reached a limit. Redis must have refused
 * one of the commands for the same reason.
 */
const isSameLimit = (commands: readonly Words[], ours: Buffer, theirs: Buffer): boolean =>
  OF_A_LIMIT.test(ours.toString('latin1')) &&
  isArray(theirs) &&
  itemsOf(theirs).some(
    (item, i) => isError(item) && isPermitted(commands[i]!, withoutPlace(ours), item),
  );

const isRefused = (reply: Buffer): boolean =>
  isArray(reply)
    ? itemsOf(reply).some(isRefused)
    : REFUSED_HERE.some((form) => form.test(reply.toString('latin1')));

const shown = (words: Words) => words.map((word) => JSON.stringify(word.slice(0, 300))).join(' ');

describe('scripts get the same replies from DKVS and Redis', () => {
  const skip = missingTool('redis-server');
  let redis: RedisServer;
  before(async () => {
    if (skip === false) redis = await RedisServer.start();
  });
  after(() => redis?.stop());

  async function compare(requests: readonly Words[], node = new InProcess()): Promise<void> {
    const replies = await redis.ask(requests);
    for (const [i, words] of requests.entries()) {
      assert.equal(
        node.ask(words).toString('latin1'),
        replies[i]!.toString('latin1'),
        shown(words),
      );
    }
  }

  // Later levels have more commands. Unlike Redis, they have large pages of SCAN and an exact limit.
  it(
    `to the commands of ${COUNT} generated scripts, at level 3 and at the limit on memory`,
    { skip },
    () =>
      compareGenerated(redis, new InProcess(3), new ScriptRequests(firstSeed, /bit|^lcs$/i), 0.05),
  );
  it(`to the commands of ${COUNT} generated scripts, at the current level`, { skip }, async (t) => {
    const own = await RedisServer.start({ databases: '16' });
    t.after(() => own.stop());
    await compareGenerated(
      own,
      new InProcess(FEATURE_LEVEL),
      new ScriptRequests(firstSeed, /^scan$/i),
      0,
    );
  });

  it('at a limit, except that pcall doesn’t hide it in a transaction', { skip }, async () => {
    const command = ['SETRANGE', 'k', `${2 ** 20 - 1}`, 'xx'];
    const words = ['EVAL', 'return {redis.pcall(unpack(ARGV))}', '0', ...command];
    const [theirs] = await redis.ask([words]);
    const node = new InProcess(FEATURE_LEVEL);
    const inTransaction = onlyResultOf(node.ask(['TRANSACTION', `${words.length}`, ...words]));
    assert.deepEqual(node.ask(words), theirs);
    assert.ok(isSameLimit([command], inTransaction, theirs!));
  });

  async function compareGenerated(
    redis: RedisServer,
    node: InProcess,
    requests: ScriptRequests,
    fullChance: number,
  ) {
    const both = async (words: Words) => {
      node.ask(words);
      await redis.ask([words]);
    };
    await both(['FLUSHALL']);
    let compared = 0;
    for (let i = 0; i < COUNT; i++) {
      const request = requests.next();
      const isFull = requests.random.chance(fullChance);
      const isTransaction = !isFull && requests.random.chance(0.2);
      const { words } = request;
      if (isFull) {
        await both(['SET', 'a', '1']);
        await both(['CONFIG', 'SET', 'maxmemory', '1']);
      }
      const startedMs = Date.now();
      const count = String(words.length);
      const ours = isTransaction
        ? onlyResultOf(node.ask(['TRANSACTION', count, ...words]))
        : node.ask(words);
      if (isRefused(ours)) {
        await both(['FLUSHALL']);
      } else {
        const sent = isTransaction ? [['MULTI'], words, ['EXEC']] : [words];
        const last = (await redis.ask(sent)).at(-1)!;
        const theirs = isTransaction ? itemsOf(last)[0]! : last;
        noteApart(Date.now() - startedMs);
        const [us, them] = [ours, theirs].map((reply) => reply.toString('latin1', 0, 500));
        const texts = `\n here  ${JSON.stringify(us)}\n redis ${JSON.stringify(them)}`;
        const where = `seed ${firstSeed}, script ${i}: ${shown(words)}${texts}`;
        const isAtLimit = isTransaction && isSameLimit(request.commands, ours, theirs);
        assert.ok(isAtLimit || isSame(request, ours, theirs), where);
        compared++;
        // Both may hold different values from here on.
        if (us !== them) await both(['FLUSHALL']);
      }
      if (isFull) await both(['CONFIG', 'SET', 'maxmemory', '0']);
    }
    assert.ok(compared > COUNT * 0.8, `${compared} compared`);
  }

  it('to wrong uses of EVAL, EVALSHA and SCRIPT', { skip }, async () => {
    const source = "return {KEYS[1] or '', ARGV[1] or ''}";
    const sha = sha1Hex(bytesOf(source));
    const counts = ['0', '1', '2', '3', '-1', '', 'x', '1.0', '+1', ' 1', '99999999999999999999'];
    const requests: Words[] = [
      ['EVALSHA', sha, '0'],
      ['SCRIPT', 'EXISTS', sha],
      ...['EVAL', 'EVAL_RO'].flatMap((name) => [
        [name],
        [name, source],
        ...counts.map((count) => [name, source, count, 'a', 'b']),
      ]),
      ...['EVALSHA', 'EVALSHA_RO', 'evalsha'].flatMap((name) => [
        [name],
        [name, sha],
        [name, 'x', '0'],
        [name, sha.toUpperCase(), '0'],
        ...counts.map((count) => [name, sha, count, 'a', 'b']),
        ...counts.map((count) => [name, 'none', count, 'a', 'b']),
      ]),
      ['SCRIPT'],
      ['SCRIPT', 'EXISTS'],
      ['SCRIPT', 'EXISTS', sha, sha.toUpperCase(), 'x', ''],
      ['SCRIPT', 'LOAD'],
      ['SCRIPT', 'LOAD', 'return 1', 'x'],
      ['SCRIPT', 'LOAD', 'return ('],
      ['SCRIPT', 'load', 'return 1'],
      ['SCRIPT', 'FLUSH', 'x'],
      ['SCRIPT', 'FLUSH', 'SYNC', 'x'],
      ['SCRIPT', 'FLUSH', 'async'],
      ['SCRIPT', 'EXISTS', sha],
      ['SCRIPT', 'NONE'],
    ];
    await compare(requests);
  });

  it('with a first line that names the language and flags', { skip }, async () => {
    const lines = [
      ...['#!lua', '#!lua ', '#!lua flags=', '#!lua flags=no-writes', '#!lua flags=none'],
      ...['#!lua  flags=allow-oom  flags=no-cluster,allow-stale', '#!lua flags=no-writes,none'],
      ...['#!lua flags=allow-cross-slot-keys', '#!lua flags=no-writes, allow-oom', '#!lua name=x'],
      ...['#!', '#! lua', '#!lua5', '#!LUA', '#lua', ' #!lua', '#!lua\tflags=no-writes\r'],
    ];
    const bodies = ['return 1', "return redis.call('SET', 'a', 1)", '', "error('x')", 'return ('];
    await compare([
      ['EVAL', '#!lua', '0'],
      ['SCRIPT', 'LOAD', '#!lua x\nreturn 1'],
      ...lines.flatMap((line) =>
        bodies.flatMap((body) =>
          ['EVAL', 'EVAL_RO'].map((name) => [name, `${line}\n${body}`, '0']),
        ),
      ),
    ]);
  });
});
