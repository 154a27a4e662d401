import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Work } from '../../../src/kv/work.ts';
import { WaitingCommand } from '../../../src/service/waiting/waiting-command.ts';
import { slow } from '../../amount.ts';
import { World } from '../../replica/world.ts';

interface Case {
  /** The command of the waiting client with this number. */
  waits(i: number): string;
  readonly change: string;
}

const inGroup = (group: string, consumer: string, options = '') =>
  `XREADGROUP GROUP ${group} ${consumer} BLOCK 0 ${options}STREAMS k >`;

const CASES: Readonly<Record<string, Case>> = {
  'XADD, with consumers of one group': {
    waits: (i) => inGroup('g0', `c${i}`),
    change: 'XADD k 2-0 f v',
  },
  'XADD, with consumers that claim': {
    waits: (i) => inGroup('g0', `c${i}`, `COUNT 1 CLAIM ${900_000 + i} `),
    change: 'XADD k 2-0 f v',
  },
  'XADD, with readers of later entries': {
    waits: (i) => `XREAD BLOCK 0 STREAMS k ${10 + i}`,
    change: 'XADD k 2-0 f v',
  },
  'XACK, with consumers of other groups': {
    waits: (i) => inGroup(`g${i}`, 'c'),
    change: 'XACK k first 1-0',
  },
  'XTRIM, with readers of new entries': {
    waits: () => 'XREAD BLOCK 0 STREAMS k $',
    change: 'XTRIM k MAXLEN 0',
  },
  'RPUSH, with clients that pop': { waits: () => 'BLPOP l 0', change: 'RPUSH l x' },
};

/** How often the change and its consequences look at the data or wake a command. */
function stepsOf({ mock }: TestContext, { waits, change }: Case, clients: number): number {
  const world = new World(1, 1);
  world.startAll();
  world.elect();
  world.upgraded();
  const other = world.client(world.leader!);
  const ask = (line: string) => other.ask(...line.split(' '));
  ask(`XADD k 1-0 f ${'v'.repeat(2000)}`);
  ask('XGROUP CREATE k first 0');
  ask('XREADGROUP GROUP first c STREAMS k >');
  for (let i = 0; i < clients; i++) {
    ask(`XGROUP CREATE k g${i} $`);
    world.client(world.leader!).send(...waits(i).split(' '));
  }
  assert.ok(world.until(() => ask('INFO clients').includes(`blocked_clients:${clients}\r`)));
  world.run(100);
  const spies = [
    mock.method(Work.prototype, 'measure'),
    mock.method(WaitingCommand.prototype, 'wake'),
  ];
  ask(change);
  world.run(100);
  const steps = spies.reduce((sum, spy) => sum + spy.mock.callCount(), 0);
  mock.restoreAll();
  return steps;
}

for (const [name, each] of Object.entries(CASES)) {
  test(`the cost of a change doesn't grow with the clients that keep waiting: ${name}`, {
    skip: slow,
  }, (t) => {
    const [few, many] = [3, 100].map((clients) => stepsOf(t, each, clients));
    assert.ok(many! <= 1.5 * few!, `${few} steps with 3 clients, ${many} with 100`);
  });
}
