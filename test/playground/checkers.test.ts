import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { byteString, bytesOf } from '../../src/base/bytes/bytes.ts';
import { defaultLimits } from '../../src/base/limits.ts';
import { integer } from '../../src/base/replies/reply.ts';
import { operations } from '../../src/kv/commands/definitions.ts';
import { Player } from '../../src/playground/player.ts';
import { commands } from '../../src/protocol/commands/command-table.ts';
import { splitInline } from '../../src/protocol/resp/typed-line.ts';
import { TypedCommands } from '../../src/sim/checkers/run-history/typed-commands.ts';
import { slow } from '../amount.ts';

/** Sends commands one after the other in free play. @returns the invariants that were reported */
function verdictsAfter(lines: readonly string[]): readonly string[] {
  const player = new Player({ begins: 'free', actions: [], atMs: null });
  for (const line of lines) {
    player.perform(['ask', 'you', line]);
    player.advance(player.atMs + 300);
  }
  assert.equal(player.simulation.monitor.checkerError, null);
  return player.simulation.monitor.verdicts.map(({ invariant }) => invariant);
}

const operationNamed = (name: string) => operations.find((one) => one.name === name)!;

describe('after commands that the reference machine lacks, the checkers', () => {
  const UNKNOWN = ['SETBIT x 1 1', 'ZADD z 1 a', `EVAL "redis.call('SET', 'y', 7)" 0`, 'KEYS *'];

  it('accept right replies about the keys of those commands', { skip: slow }, () => {
    assert.deepEqual(verdictsAfter([...UNKNOWN, 'GET x', 'INCR y', 'GET z', 'DEL x y z']), []);
  });

  it('find a wrong reply about another key, or one that a SET has replaced', {
    skip: slow,
  }, (t) => {
    t.mock.method(operationNamed('incrby'), 'apply', () => integer(99));
    assert.deepEqual(verdictsAfter([...UNKNOWN, 'INCR other']), ['S22']);
    assert.deepEqual(verdictsAfter([...UNKNOWN, 'SET y 1', 'INCR y']), ['S22']);
  });

  it('find nodes that disagree about such a command', { skip: slow }, (t) => {
    let calls = 0;
    t.mock.method(operationNamed('setbit'), 'apply', () => integer(calls++));
    assert.deepEqual(verdictsAfter(UNKNOWN), ['S22']);
  });
});

describe('a typed command', () => {
  it("is matched with the log unless its entries can't be predicted", () => {
    const unfollowed = commands
      .filter((command) => command.where === 'replicated' && command.waiting === null)
      .flatMap(({ examples }) => examples)
      .filter((line) => {
        const words = splitInline(bytesOf(line))!.map((word) => byteString(word));
        return new TypedCommands(defaultLimits).send(words) === null;
      });
    // Some examples have flags of `dkvs`, and these nodes refuse to flush. Neither reaches the log.
    const isExcused = (line: string) =>
      / --|^(acl|config|script|flush|eval(sha)?_ro|p?expiretime|pttl)/.test(line);
    assert.deepEqual(
      unfollowed.filter((line) => !isExcused(line)),
      [],
    );
  });
});
