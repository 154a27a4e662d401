import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { Prng } from '../../../src/base/prng.ts';
import { FEED_BYTES_PER_TURN } from '../../../src/base/shares.ts';
import {
  type CommandSpec,
  commands,
  resolveCommand,
} from '../../../src/protocol/commands/command-table.ts';
import { slow } from '../../amount.ts';
import { requestsFor, TYPE_OF_GROUP, TYPES } from '../../kv/generated/data.ts';
import { isKey } from '../../kv/generated/operands.ts';
import { usualRequest } from '../../kv/generated/requests.ts';
import { drawWords, parseSyntax, pick } from '../../kv/generated/syntax.ts';
import { seeds } from '../../seeds.ts';
import { examples } from './examples.ts';
import { Twin } from './twins.ts';

/* Two clusters differ only in the names of keys that a user may not read. The user guesses those of the
 * first, and must get the same from both. kv/access/hidden-names.test.ts does more of that with SCAN. */

/** All of them allow the keys `app:…:public`. A user who may change users has no limits. */
const RULES = ['~app:*', '~app:* ~zoo %R~zoo:z*', '~*:public', '~app:* ~z?o:*:public'];
const PREFIX_RULES = RULES.slice(0, 2);
const OTHER_RULES = ['on', 'nopass', '&*', '+@all', '-acl|setuser', '-acl|deluser'];
const ownKey = (type: string): string => `app:${type}:public`;
const DRAWS = 8;

class Twins {
  readonly twins: readonly Twin[];
  readonly random: Prng;
  private readonly hidden: readonly (readonly string[])[];

  constructor(rules: string, seed: number) {
    this.random = new Prng(seed);
    const nameWith = (letters: string) =>
      `zoo:${Array.from({ length: 6 }, () => pick(this.random, [...letters])).join('')}`;
    this.hidden = ['abc', 'def'].map((letters) => TYPES.map((_, i) => nameWith(letters) + i));
    this.twins = this.hidden.map((keys, at) => {
      const twin = new Twin(seed);
      twin.administer(
        ['ACL', 'SETUSER', 'ann', ...OTHER_RULES, ...rules.split(' ')],
        ['CONFIG', 'SET', 'notify-keyspace-events', 'KEA'],
        ['CONFIG', 'SET', 'slowlog-log-slower-than', '0'],
        ['MSET', ...keys.flatMap((key) => [key, 'v'])],
        ['FLUSHALL'],
      );
      for (const [i, type] of TYPES.entries()) {
        const requests = requestsFor(type, 'small');
        const named = (key: string) =>
          requests.map((words) => words.map((word) => (word === `${type}:small` ? key : word)));
        twin.administer(...named(keys[i]!), ...named(ownKey(type)));
      }
      twin.administer(['EXPIRE', keys[1]!, '9999'], ['EXPLAIN', 'GET', this.hidden[at]![0]!]);
      return twin;
    });
  }

  /** Sends a request to both twins, while another user writes a hidden key and a readable one. */
  observe(user: string, request: readonly string[]) {
    return this.twins.map((twin, at) =>
      twin.observe(user, request, () =>
        twin.administer(
          ['CONFIG', 'SET', 'maxmemory', '0'],
          ['SET', this.hidden[at]![0]!, '7'],
          ['SET', ownKey('string'), '7'],
        ),
      ),
    );
  }

  /** The examples of a command, and requests that are drawn from its syntax. */
  requestsOf(spec: CommandSpec): readonly (readonly string[])[] {
    const { random } = this;
    const lines = [examples[spec.name] ?? spec.examples].flat();
    const given = lines.flatMap((line) => [line, line.replaceAll(/app:\w*/g, () => this.guess())]);
    const drawn = Array.from({ length: DRAWS }, () => {
      const words = drawWords(parseSyntax(spec.syntax), random, random.below(2));
      const own = ownKey(TYPE_OF_GROUP[spec.group] ?? pick(random, TYPES));
      const usual = usualRequest(spec, words, () => own, random);
      return words.map((word, at) => this.guessFor(word) ?? usual[at]!);
    });
    return [...[...new Set(given)].map((line) => line.split(' ')), ...drawn];
  }

  private guess(): string {
    return pick(this.random, this.hidden[0]!);
  }

  private guessFor(operand: string): string | null {
    const { random } = this;
    const prefix = this.guess().slice(0, random.below(12));
    if (isKey(operand)) return random.chance(0.3) ? this.guess() : null;
    if (operand === 'prefix') return prefix;
    if (operand === 'pattern') return `${pick(random, ['', '', '__key*:'])}${prefix}*`;
    if (/channel$/.test(operand)) return `__keyspace@0__:${this.guess()}`;
    return null;
  }
}

describe('the names of hidden keys change the reply and the work of no command', {
  skip: slow,
}, () => {
  for (const [number, rules] of RULES.entries()) {
    for (const seed of seeds(1, 0)) {
      it(`for a user with ${rules}, seed ${seed}`, () => {
        const twins = new Twins(rules, 100 * seed + number);
        const [one, other] = twins.observe('default', ['KEYS', '*']);
        assert.notEqual(one!.reply, other!.reply);
        const replies: string[] = [];
        for (const spec of commands) {
          const requests = twins.requestsOf(spec);
          const isValid = (request: readonly string[]) =>
            resolveCommand(request.map(bytesOf)) === spec;
          assert.ok(requests.some(isValid), `no valid request of ${spec.name}`);
          // The documented exception.
          const countsHiddenKeys = spec.name === 'keys' && !PREFIX_RULES.includes(rules);
          for (const request of requests) {
            const [one, other] = twins.observe('ann', request);
            assert.equal(one!.reply, other!.reply, request.join(' '));
            if (!countsHiddenKeys) assert.equal(one!.work, other!.work, request.join(' '));
            replies.push(one!.reply);
          }
        }
        const results = replies.filter((reply) => /^[^-]/.test(reply)).length;
        assert.ok(results > replies.length / 2, `${results} results of ${replies.length} requests`);
      });
    }
  }
});

describe('CHANGES for a user with hidden keys', () => {
  const withUser = (rules: string): Twin => {
    const twin = new Twin(1);
    twin.administer(['ACL', 'SETUSER', 'ann', ...OTHER_RULES, ...rules.split(' ')]);
    return twin;
  };
  const ask = (twin: Twin, line: string, meanwhile?: () => void) =>
    twin.observe('ann', line.split(' '), meanwhile).reply;

  it('ends no page at a hidden key', { skip: slow }, () => {
    for (const [rules, reply] of [
      ['~a:*', '[:5 []]'],
      ['~*:public', '[:5 [[:2 $flushall $ (nil)]]]'],
    ]) {
      const twin = withUser(rules!);
      twin.administer(['SET', 'x', '1'], ['FLUSHALL'], ['SET', 'b:7', '1'], ['SET', 'x', '1']);
      for (const guess of ['b:7', 'b:8'])
        assert.equal(ask(twin, `CHANGES ${guess} FROM 1 COUNT 1`), reply);
    }
  });

  it('ends no page where hidden names have filled a slice of the search', { skip: slow }, () => {
    const replies = [1, 2000].map((length) => {
      const twin = withUser('~a:*');
      const hidden = ['SET', 'b'.repeat(length), 'v'.repeat(FEED_BYTES_PER_TURN - 1000)];
      twin.administer(['SET', 'a:1', '1'], hidden, ['SET', 'b', '1'], ['SET', 'a:2', '1']);
      return ask(twin, 'CHANGES a: FROM 1 COUNT 1');
    });
    assert.deepEqual(replies, Array(2).fill('[:4 [[:1 $set $a:1 $1]]]'));
  });

  it("doesn't search a prefix that the user can't read", { skip: slow }, (t) => {
    const twin = withUser('~a:* ~b:[12]:* %W~c:*');
    twin.administer(['MSET', 'b:3:x', '1', 'c:x', '1']);
    const searches = (['changesFrom', 'visitChangedKeys'] as const).map(
      (name) => t.mock.method(twin.node.machine, name).mock,
    );
    const count = () => searches.reduce((sum, search) => sum + search.callCount(), 0);
    for (const prefix of ['b:3', 'c:', 'd'])
      assert.equal(ask(twin, `CHANGES ${prefix} FROM 1`), '[:2 []]');
    assert.equal(count(), 0);
    ask(twin, 'CHANGES b:2 FROM 1');
    assert.equal(count(), 1);
  });

  it('asks the rules about the same keys for a right guess as for a wrong one', {
    skip: slow,
  }, (t) => {
    const twin = withUser('~*:public');
    twin.administer(['SET', 'b:7', '1']);
    const { mock } = t.mock.method(twin.node.machine.users.find('ann')!.permissions, 'mayAccess');
    const counts = ['b:7', 'b:8'].map((guess) => {
      mock.resetCalls();
      const from = twin.node.machine.revision;
      ask(twin, `CHANGES ${guess} FROM ${from} BLOCK 0`, () =>
        twin.administer(['SET', 'b:7', '1']),
      );
      twin.world.run(100);
      return mock.callCount();
    });
    assert.deepEqual(counts, [2, 2]);
  });
});
