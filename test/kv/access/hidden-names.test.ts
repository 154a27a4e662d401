import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { bytesOf, hex } from '../../../src/base/bytes/bytes.ts';
import { Prng } from '../../../src/base/prng.ts';
import { Glob } from '../../../src/kv/commands/glob.ts';
import { amount, slow } from '../../amount.ts';
import { seeds } from '../../seeds.ts';
import { machineOfLevel } from '../snapshots.ts';
import { plain, TestMachine } from '../test-machine.ts';

type Page = [cursor: string, keys: string[]];

/** A machine that runs commands as a user with these key rules. */
function machineFor(rules: string, keys: readonly string[], level = 10): TestMachine {
  const kv = new TestMachine({}, machineOfLevel(level));
  for (let at = 0; at < keys.length; at += 1000)
    kv.runWords(['MSET', ...keys.slice(at, at + 1000).flatMap((key) => [key, 'v'])]);
  assert.equal(kv.plain(`ACL SETUSER ann on nopass +@all ${rules}`), 'OK');
  kv.user = 'ann';
  return kv;
}

/** A script can measure work, by the steps that it has left. So work must reveal nothing either. */
function outcomeOf(kv: TestMachine, words: readonly string[]) {
  const before = kv.machine.work;
  const reply = plain(kv.runWords(words));
  return { reply, work: Math.round(1024 * (kv.machine.work - before)) };
}

const RANGE_RULES = ['~ab*', '~a* ~ab* ~a ~cb* ~ba', '%R~b* %W~a* ~bc*c ~c ~cc', 'resetkeys'];
const MIXED_RULES = ['~*c', '~a* ~b*a', '~a?b* ~ca* ~cab', '~[ab]c*'];

/** Two machines whose keys differ only in the names of the hidden ones. */
class Twins {
  readonly visible: string[] = [];
  readonly machines: readonly TestMachine[];
  private readonly prng: Prng;

  constructor(rules: string, seed: number) {
    this.prng = new Prng(seed);
    const globs = rules.match(/(?<=(?:^| |%R)~)\S+/g)?.map((pattern) => new Glob(pattern)) ?? [];
    const isVisible = (key: string) => globs.some((glob) => glob.matches(key, Infinity));
    const hiddenName = (prefix: string, at: number): string => {
      const name = `${prefix}${this.text(40)}${at}`;
      return isVisible(name) ? hiddenName(this.text(3), at) : name;
    };
    // Each twin has more than a page of hidden keys under a prefix of its own.
    const twins = [0, 1].map(() => ({ crowded: this.text(3), keys: [] as string[] }));
    for (let at = 0; at < 4500; at++) {
      for (const { crowded, keys } of twins) keys.push(hiddenName(crowded, at));
      const key = this.text(5);
      if (at % 15 > 0 || !isVisible(key) || this.visible.includes(key)) continue;
      for (const keys of [this.visible, ...twins.map(({ keys }) => keys)]) keys.push(key);
    }
    this.machines = twins.map(({ keys }) => machineFor(rules, keys));
  }

  /** Runs a command on both machines, and checks that they agree. */
  ask(...words: readonly string[]): unknown {
    const [one, other] = this.machines.map((kv) => outcomeOf(kv, words));
    assert.deepEqual(one, other, words.join(' '));
    return one!.reply;
  }

  pattern(): string {
    return this.text(3) + this.pick(['*', '*', '*', '', '?*', '*a*b', '*aaab*c']);
  }

  forgedCursor(): string {
    const serial = this.prng.below(5000);
    return this.pick([`${serial}`, `${serial}-${hex(bytesOf(`${this.text(4)}a`))}`]);
  }

  pick(choices: readonly string[]): string {
    return choices[this.prng.below(choices.length)]!;
  }

  private text(lengthMax: number): string {
    const length = this.prng.below(lengthMax + 1);
    return Array.from({ length }, () => 'abc'[this.prng.below(3)]).join('');
  }
}

describe('the names of hidden keys change neither replies nor work', { skip: slow }, () => {
  for (const [number, rules] of [...RANGE_RULES, ...MIXED_RULES].entries()) {
    it(`for a user with ${rules}`, () => {
      for (const seed of seeds(amount(1, 2), 0)) {
        const twins = new Twins(rules, 100 * seed + number);
        for (let round = 0; round < 10; round++) {
          const pattern = round === 0 ? '*' : twins.pattern();
          const glob = new Glob(pattern);
          const wanted = twins.visible.filter((key) => glob.matches(key, Infinity)).sort();
          const hasRanges = RANGE_RULES.includes(rules);
          if (hasRanges) assert.deepEqual(twins.ask('KEYS', pattern), wanted);
          for (const order of [[], ['SORTED']]) {
            const options = ['MATCH', pattern, 'COUNT', twins.pick(['1', '7', '4096']), ...order];
            twins.ask('SCAN', twins.forgedCursor(), ...options);
            const found: string[] = [];
            let cursor = '0';
            do {
              const [next, keys] = twins.ask('SCAN', cursor, ...options) as Page;
              found.push(...keys);
              cursor = next;
            } while (cursor !== '0');
            assert.deepEqual(hasRanges && order.length > 0 ? found : found.sort(), wanted);
          }
        }
      }
    });
  }
});

describe('SCAN for a user with hidden keys', () => {
  const hidden = Array.from({ length: 5000 }, (_, i) => `user:${i}`);
  const keys = ['app:2', 'app:1', 'user:1:public', 'user:2:public', 'version', ...hidden];

  it('skips from one readable range to the next', { skip: slow }, () => {
    const kv = machineFor('~version ~app:*', keys);
    assert.deepEqual(kv.plain('SCAN 0 SORTED'), ['0', ['app:1', 'app:2', 'version']]);
    assert.deepEqual(kv.plain('SCAN 0 MATCH user:*'), ['0', []]);
  });

  it('is unsorted only where a rule that is not a prefix decides', { skip: slow }, () => {
    const kv = machineFor('~app:* ~*:public', keys);
    assert.deepEqual(kv.plain('SCAN 0 MATCH app:* SORTED'), ['0', ['app:1', 'app:2']]);
    assert.deepEqual(kv.plain('SCAN 0 MATCH user:* SORTED'), ['910', []]);
    const found = ['user:2:public', 'user:1:public'];
    assert.deepEqual(kv.plain('SCAN 910 MATCH user:* SORTED'), ['0', found]);
  });

  it("never changes its order when the user's rules change", { skip: slow }, () => {
    const kv = machineFor('~app:*', keys);
    const [sorted] = kv.plain('SCAN 0 COUNT 1 SORTED') as Page;
    kv.run('ACL SETUSER ann ~*:public');
    assert.equal(kv.plain(`SCAN ${sorted} SORTED`), 'ERR invalid cursor');
    const [unsorted] = kv.plain('SCAN 0 MATCH app* SORTED') as Page;
    kv.run('ACL SETUSER ann allkeys');
    assert.deepEqual(kv.plain(`SCAN ${unsorted} MATCH app* SORTED`), ['0', ['app:1', 'app:2']]);
  });

  it('matches hidden names below level 10, so that its pages stay the same there', () => {
    const long = Array.from({ length: 2000 }, (_, i) => `${'x'.repeat(100)}${i}`);
    const cursorAt = (level: number) =>
      (machineFor('~app:*', long, level).plain('SCAN 0 MATCH *y') as Page)[0];
    assert.notEqual(cursorAt(9), '0');
    assert.equal(cursorAt(10), '0');
  });
});
