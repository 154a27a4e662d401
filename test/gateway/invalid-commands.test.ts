import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { slow } from '../amount.ts';
import { FATES, GatewayWorld } from './gateway-world.ts';

/** A hundred commands. Every fifth is the invalid one, and the others are INCR. */
const mixedWith = (invalid: string): string[] =>
  Array.from({ length: 100 }, (_, at) => (at % 5 === 1 ? invalid : 'INCR n'));

function assertCounted(replies: readonly string[], error: RegExp): void {
  let count = 0;
  assert.equal(replies.length, 100);
  for (const [at, reply] of replies.entries()) {
    if (at % 5 === 1) assert.match(reply, error);
    else assert.equal(reply, `:${++count}`);
  }
}

describe('a pipeline with invalid commands', { skip: slow }, () => {
  for (const [invalid, error] of [
    ['SET n 0 NONSENSE', /^-ERR syntax error/],
    ['SET n', /^-ERR wrong number/],
    ['NONSENSE n', /^-ERR unknown command/],
    ['SET secret 1', /^-NOPERM /],
    ['GETRANGE n x y', /^-ERR value is not an integer/],
  ] as const) {
    test(`takes only two round trips if every fifth command is ${invalid}`, () => {
      const world = new GatewayWorld();
      world.direct('ACL SETUSER ann on >secret ~n +@all');
      const program = world.program('AUTH ann secret', 'DEL n');
      const before = program.unread.length;
      let requests = 0;
      world.tap = (text) => {
        requests += Number(/ONCE|CLASSIFY/.test(text));
        return text;
      };
      program.pipeline(...mixedWith(invalid));
      world.until(() => program.unread.length === before + 100);
      assertCounted(program.unread, error);
      assert.equal(requests, 2);
    });
  }

  for (const request of [1, 2]) {
    for (const fate of FATES) {
      test(`runs each valid command once if request ${request} is ${fate}`, () => {
        const world = new GatewayWorld();
        const program = world.program('DEL n');
        program.pipeline(...mixedWith('SET n 0 NONSENSE'));
        if (request === 2) world.untilSent('INCR');
        world.resetLinks(world.doubt('INCR', fate));
        world.until(() => program.unread.length === 100, 10_000);
        assertCounted(program.unread, /^-ERR syntax error/);
      });
    }
  }

  test('refuses FLUSHDB after a rejected SELECT that followed an invalid command', () => {
    const world = new GatewayWorld();
    const program = world.program('DEL n');
    Object.assign(world.network.options, { splitChance: 0 });
    const replies = program.call('SET n 0 NONSENSE', 'INCR n', 'SELECT 99');
    assert.match(replies, /^-ERR syntax error :1 -ERR /);
    assert.match(program.call('FLUSHDB'), /^-ERR not run, because the SELECT before it/);
  });

  test('runs a command that becomes valid through an earlier command of the pipeline', () => {
    const world = new GatewayWorld();
    world.direct('ACL SETUSER ann on >secret ~* +@all -incr');
    const ann = world.program('AUTH ann secret', 'DEL n');
    // All commands must arrive together, to be in one batch.
    Object.assign(world.network.options, { splitChance: 0 });
    const replies = ann.call('INCR n', 'ACL SETUSER ann +incr', 'INCR n', 'SET n 5');
    assert.match(replies, /^-NOPERM .* \+OK :1 \+OK$/);
  });
});
