import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { Limits } from '../../../../src/base/limits.ts';
import { slow } from '../../../amount.ts';
import { type Node, type SimClient, smallLimits, World } from '../../../replica/world.ts';

const ABORTED = '-EXECABORT Transaction discarded because of previous errors.';

interface Started {
  readonly world: World;
  readonly leader: Node;
  readonly client: SimClient;
}

function started(size = 1, limits: Limits = smallLimits): Started {
  const world = new World(5, size, limits);
  world.startAll();
  const leader = world.elect();
  world.upgraded();
  return { world, leader, client: world.client(leader) };
}

const ask = (client: SimClient, lines: string): string[] =>
  lines.split('; ').map((line) => client.ask(...line.split(' ')));

/** A client, and how its WATCH is refused each time. */
interface Story {
  readonly client: SimClient;
  refuse(): string;
}

/** Every way in which a WATCH is refused. */
const stories: Record<string, () => Story> = {
  'without the right to the command': () => {
    const { client } = started();
    ask(client, 'ACL SETUSER ann on >pw ~* +@all -watch; AUTH ann pw');
    return { client, refuse: () => client.ask('WATCH', 'k') };
  },
  'without the right to the key': () => {
    const { client } = started();
    ask(client, 'ACL SETUSER ann on >pw ~done +@all; AUTH ann pw');
    return { client, refuse: () => client.ask('WATCH', 'done', 'k') };
  },
  'without a key': () => {
    const { client } = started();
    return { client, refuse: () => client.ask('WATCH') };
  },
  'with an empty key': () => {
    const { client } = started();
    return { client, refuse: () => client.ask('WATCH', '') };
  },
  'with a long key': () => {
    const { client } = started();
    return { client, refuse: () => client.ask('WATCH', 'k'.repeat(smallLimits.keyBytesMax + 1)) };
  },
  'with a key that is too long to be read': () => {
    const { client } = started(1, { ...smallLimits, valueBytesMax: 1000, keyBytesMax: 100 });
    return { client, refuse: () => client.ask('watch', 'k'.repeat(100_000)) };
  },
  'with too many keys': () => {
    const { client } = started(1, { ...smallLimits, commandKeysMax: 4 });
    return { client, refuse: () => client.ask('WATCH', ...'abcde') };
  },
  'with too many keys in all': () => {
    const { client } = started(1, { ...smallLimits, commandKeysMax: 4 });
    const refuse = () => {
      ask(client, 'WATCH a b; WATCH c d');
      return client.ask('WATCH', 'e');
    };
    return { client, refuse };
  },
  'while the connection only gets messages': () => {
    const { client } = started();
    return { client, refuse: () => ask(client, 'SUBSCRIBE news; WATCH k; UNSUBSCRIBE news')[1]! };
  },
  'because the command before it was rejected': () => {
    const { client } = started();
    return { client, refuse: () => ask(client, 'CLIENT CACHING YES; WATCH k')[1]! };
  },
  'because too many requests are pending': () => {
    const { client, leader, world } = started(1, { ...smallLimits, pendingRequestsMax: 1 });
    const refuse = () => {
      leader.diskDelayMs = 1300;
      world.client(leader).send('GET', 'k');
      world.run(20);
      leader.diskDelayMs = 0;
      const refused = client.ask('WATCH', 'k');
      assert.match(refused, /too many requests are pending/);
      world.run(2000);
      return refused;
    };
    return { client, refuse };
  },
  'without a leader': () => {
    const { client, leader, world } = started(3);
    const others = world.nodes.filter((node) => node !== leader);
    const refuse = () => {
      for (const node of others) world.kill(node);
      world.run(2000);
      const refused = client.ask('WATCH', 'k');
      for (const node of others) world.start(node);
      lead(world, leader);
      return refused;
    };
    return { client, refuse };
  },
  'by a follower that leads afterwards': () => {
    const { leader, world } = started(3);
    const next = world.followers[0]!;
    const client = world.client(next);
    const refuse = () => {
      lead(world, leader);
      const refused = client.ask('WATCH', 'k');
      lead(world, next);
      return refused;
    };
    return { client, refuse };
  },
};

/** Makes this node the leader. */
function lead(world: World, node: Node): void {
  const hasLeader = () => world.nodes.some(({ replica }) => replica?.view.role === 'leader');
  assert.ok(world.until(hasLeader));
  const leader = world.nodes.find(({ replica }) => replica?.view.role === 'leader')!;
  const { name } = node.member;
  if (leader !== node) assert.equal(world.client(leader).ask('TRANSFER', name), `$${name}`);
  assert.ok(world.until(() => node.replica!.view.role === 'leader'));
}

/** The stories in which the WATCH of `k` is valid. */
const UNSERVED = /pending|a leader|a follower/;

describe('after a WATCH that was refused', () => {
  for (const [how, tell] of Object.entries(stories)) {
    test(`${how}, EXEC runs nothing, unless UNWATCH or DISCARD came first`, { skip: slow }, () => {
      const { client, refuse } = tell();
      const transaction = 'MULTI; SET done 1; EXEC';
      for (const [before, expected] of [
        ['', ABORTED],
        ['UNWATCH; ', '[+OK]'],
        ['WATCH done; ', UNSERVED.test(how) ? '(nil)' : ABORTED],
        ['MULTI; DISCARD; ', '[+OK]'],
      ] as const) {
        assert.match(refuse(), /^-/);
        assert.equal(ask(client, `${before}${transaction}`).at(-1), expected, before);
        assert.equal(ask(client, transaction).at(-1), '[+OK]', 'EXEC has ended the matter');
      }
    });

    if (!UNSERVED.test(how)) continue;
    test(`${how}, a transaction that watches the key again runs, and is guarded`, () => {
      const { client, refuse } = tell();
      for (const [change, expected] of [
        ['PING', '[+OK]'],
        ['SET k 1', '(nil)'],
      ]) {
        assert.match(refuse(), /^-/);
        assert.equal(ask(client, `WATCH k; ${change}; MULTI; SET done 1; EXEC`).at(-1), expected);
      }
    });
  }

  test('inside a transaction, EXEC runs nothing', () => {
    const { client } = started();
    for (const watch of ['WATCH k', 'WATCH']) {
      assert.equal(ask(client, `MULTI; SET done 1; ${watch}; EXEC`).at(-1), ABORTED, watch);
      assert.equal(ask(client, 'MULTI; GET done; EXEC').at(-1), '[(nil)]');
    }
    assert.equal(ask(client, 'MULTI; WATCH k; DISCARD; MULTI; EXEC').at(-1), '[]');
  });

  test('inside a redirected transaction, the next one runs', () => {
    const { world } = started(3);
    const node = world.followers[0]!;
    const client = world.client(node);
    ask(client, 'MULTI; WATCH k; EXEC');
    lead(world, node);
    assert.equal(ask(client, 'MULTI; SET done 1; EXEC').at(-1), '[+OK]');
  });
});

test('a follower redirects a transaction after it has redirected WATCH', () => {
  const { world } = started(3);
  const client = world.client(world.followers[0]!);
  assert.match(client.ask('WATCH', 'k'), /^-MOVED /);
  const replies = ask(client, 'MULTI; SET done 1; EXEC');
  assert.match(replies[1]!, /^-MOVED /);
  assert.equal(replies.at(-1), ABORTED);
});
