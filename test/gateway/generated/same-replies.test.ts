import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { Prng } from '../../../src/base/prng.ts';
import { classOf } from '../../../src/gateway/commands/classes.ts';
import { replicatedCommands } from '../../../src/kv/commands/definitions.ts';
import type { EntryScope } from '../../../src/kv/entry-scope.ts';
import type { ReplicatedState } from '../../../src/kv/replicated-state.ts';
import { commands, resolveCommand } from '../../../src/protocol/commands/command-table.ts';
import { BLOCKED_INPUT_BYTES_MAX } from '../../../src/protocol/errors.ts';
import { amount, slow } from '../../amount.ts';
import { TYPES } from '../../kv/generated/data.ts';
import { drawRequest, inScript, requestText } from '../../kv/generated/requests.ts';
import { SMALL_SETUP } from '../../kv/generated/scenario.ts';
import { pick } from '../../kv/generated/syntax.ts';
import { type SimClient, show } from '../../replica/world.ts';
import { seeds } from '../../seeds.ts';
import { encode, Front, type Words } from './front.ts';

const SEEDS = seeds(amount(1, 12));
const PIPELINES = 30;

const lines = (text: string): readonly Words[] => text.split(/,\s*/).map((line) => line.split(' '));

const OTHERS = [
  ...lines(`PING, ECHO x, PING a b, SELECT 1, SELECT 0, SELECT 0, SELECT 99,
    CLIENT SETNAME ann, CLIENT GETNAME, NOSUCH 1, GET, SET k v NOSUCH, EXEC,
    EXEC now, DISCARD, DISCARD now, MULTI, MULTI now, UNWATCH, READS INDEX,
    READS LOG GET string:small, CLUSTER INFO, ACL WHOAMI, INCR n, INCR n, GET n,
    GETREV n, BLPOP none 0.01, BLPOP list:small 0.01, BLMOVE none n LEFT LEFT 0.01,
    BLPOP none -1, XREAD BLOCK 5 STREAMS stream:small none $ $,
    XREAD BLOCK 5 STREAMS list:small $, CONFIG SET maxmemory 9000,
    CONFIG SET maxmemory 0, CONFIG SET maxmemory 0`),
  ['EVAL', "redis.call('incr', 'n') return redis.error_reply('TRYAGAIN never')", '0'],
  ['SET', 'long', 'x'.repeat(50_000)],
];

/** A broken link may change the replies to these, or to the commands after them. */
const NEEDING_ONE_LINK =
  lines(`WATCH n, WATCH string:small none, WATCH n, WATCH, PUBLISH news x, PUBLISH news y,
    CLIENT CACHING YES, INDB 1 INCR n`);

/** `LIMITED_USER` sets the users. The result of RANDOMKEY depends on the index of its entry. */
const DATA_COMMANDS = replicatedCommands.filter(({ name }) => !/^(acl|randomkey)/.test(name));
const LIMITED_USER = lines(
  'ACL SETUSER ann on >pw ~[a-n]* ~s* &* +@all -@set -client -incrby, AUTH ann pw',
);

function waitsLong(request: Words): boolean {
  const args = request.map(bytesOf);
  const spec = resolveCommand(args);
  return (
    !('kind' in spec) && spec.where !== 'connection' && (spec.waiting?.timeoutMs(args) ?? 0) > 50
  );
}

function drawPipeline(random: Prng, others: readonly Words[]): readonly Words[] {
  const one = (): Words => {
    if (random.chance(0.3)) return pick(random, others);
    const keys = { type: pick(random, TYPES), shapes: ['small' as const] };
    const request = drawRequest(pick(random, DATA_COMMANDS), keys, random);
    return waitsLong(request) || random.chance(0.1) ? inScript(request, random) : request;
  };
  const some = (count: number) => Array.from({ length: count }, one);
  return Array.from({ length: pick(random, [1, 3, 20]) }).flatMap(() =>
    random.chance(0.2) ? [['MULTI'], ...some(random.below(4)), ['EXEC']] : some(1),
  );
}

/** Splits a pipeline that is too long to follow a blocking command. Otherwise that command's timeout would
 *  race with the error for too much input, at a node too (held-input.test.ts). */
function withinInputLimit(requests: readonly Words[]): readonly (readonly Words[])[] {
  if (requests.length === 1 || encode(requests).length <= BLOCKED_INPUT_BYTES_MAX)
    return [requests];
  const half = requests.length >> 1;
  return [requests.slice(0, half), requests.slice(half)].flatMap(withinInputLimit);
}

const partsOf = (machine: unknown) => machine as { entry: EntryScope; state: ReplicatedState };

/** The two clusters' entries differ in their times and indexes, on which some replies depend. */
function fixTimeAndChance(front: Front): void {
  const timeMs = Math.ceil(front.leader!.replica!.view.wallMs / 1e7 + 1) * 1e7;
  for (const { machine } of front.nodes) {
    const { entry, state } = partsOf(machine);
    const advanceClock = state.advanceClock.bind(state);
    const read = entry.read.bind(entry);
    state.advanceClock = () => advanceClock(timeMs);
    entry.read = (_timeMs, expires, command) => read(timeMs, expires, command);
    entry.random = () => new Prng(1);
  }
}

/** Sends a pipeline in pieces. @returns its replies, and their bytes as the last item */
function run(
  front: Front,
  client: SimClient,
  requests: readonly Words[],
  random: Prng,
  breaks: boolean,
) {
  const bytes = encode(requests);
  const cut = random.chance(0.5) ? bytes.length : 1 + random.below(bytes.length);
  client.replies.length = 0;
  client.heard = '';
  for (const part of [bytes.slice(0, cut), bytes.slice(cut)]) {
    if (part.length > 0) client.raw(part);
    front.run(random.float() * Math.min(requests.length + 2, 12));
    if (breaks) front.breakLinks();
  }
  front.reaches(() => client.replies.length >= requests.length || client.closed);
  assert.equal(client.replies.length, requests.length);
  const shown = client.replies.map((reply, i) => `${requestText(requests[i]!)} → ${show(reply)}`);
  // This error tells the length of the log entry, which includes the session.
  return [...shown, client.heard].map((text) =>
    text.replace(/command is \d+ bytes/g, 'command is too long'),
  );
}

function compare(seed: number, protocol: 2 | 3, breaks: boolean): void {
  const random = new Prng(seed);
  const sides = (['gateway', 'node'] as const).map((way) => {
    const front = new Front(way, { replyBytesMax: 50_000, entryWorkMax: 20_000 });
    fixTimeAndChance(front);
    const [client, subscriber] = [front.connect(), front.connect()];
    client.ask('HELLO', `${protocol}`);
    subscriber.ask('PSUBSCRIBE', breaks ? 'none' : 'n*');
    return { front, client, subscriber, breaks: breaks && way === 'gateway' };
  });
  const others = breaks ? OTHERS : [...OTHERS, ...NEEDING_ONE_LINK];
  const drawn = Array.from({ length: PIPELINES }, () => drawPipeline(random, others)).flatMap(
    withinInputLimit,
  );
  for (const requests of [SMALL_SETUP, ...(seed % 3 === 0 ? [LIMITED_USER] : []), ...drawn]) {
    const [actual, expected] = sides.map((side) =>
      run(side.front, side.client, requests, random, side.breaks),
    );
    const at = expected!.findIndex((line, i) => line !== actual![i]);
    const near = (all: string[]) => all.slice(Math.max(0, at - 6), at + 1);
    assert.deepEqual(near(actual!), near(expected!));
  }
  const [actual, expected] = sides.map(({ client, front, subscriber }) => {
    front.run(200);
    client.end();
    subscriber.end();
    const { databases, revision } = partsOf(front.leader!.machine).state;
    return { revision, digest: databases.digest, messages: subscriber.heard };
  });
  assert.deepEqual(actual, expected);
  const { front } = sides[0]!;
  front.assertClean();
  if (breaks) assert.ok(front.gateway!.stats.retries > 5);
}

describe('generated pipelines and transactions give the same replies and data as at a node', {
  skip: slow,
}, () => {
  for (const seed of SEEDS) {
    const protocol = seed % 2 === 0 ? 2 : 3;
    it(`seed ${seed}, RESP${protocol}`, () => compare(seed, protocol, false));
    it(`seed ${seed}, RESP${protocol}, while links break`, () => compare(seed, protocol, true));
  }
});

it('every command has a class, and no write is retried without a session', () => {
  for (const spec of commands) {
    const kind = classOf(spec, spec.syntax.split(' ').map(bytesOf));
    assert.equal(typeof kind, 'string', spec.name);
    if (!spec.isRead) assert.ok(kind !== 'read' && kind !== 'local', spec.name);
  }
});

for (const each of ['INCR n', 'SELECT 1, INCR n, SELECT 0, GET n', 'MULTI, INCR n, GET n, EXEC']) {
  it(`a pipeline of ${each} doesn't wait for one commit after the other`, { skip: slow }, () => {
    const [actualMs, expectedMs] = (['gateway', 'node'] as const).map((way) => {
      const front = new Front(way);
      const beganMs = front.scheduler.nowMs;
      assert.match(front.pipe([encode(Array(200).fill(lines(each)).flat())]), /:200\r/);
      return front.scheduler.nowMs - beganMs;
    });
    assert.ok(actualMs! < expectedMs! + 20, `${actualMs} ms against ${expectedMs}`);
  });
}
