import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { bytesOf } from '../../src/base/bytes/bytes.ts';
import { loadOf } from '../../src/cli/top/cluster-load.ts';
import { topJson } from '../../src/cli/top/render.ts';
import { slow } from '../amount.ts';
import { type Node, show } from '../replica/world.ts';
import { GatewayWorld } from './gateway-world.ts';

type Row = Readonly<Record<string, string | number | null>>;
type Tables = Readonly<Record<'programs' | 'commands' | 'keys' | 'errors', readonly Row[]>>;

/** What `dkvs top --json` prints for the time of `act`. */
function top(world: GatewayWorld, act: () => void, nodes: readonly Node[] = world.nodes): Tables {
  const operators = nodes.map((node) => world.client(node));
  for (const operator of operators) operator.send('TOP', '600000');
  world.run(20);
  act();
  world.run(600);
  for (const operator of operators) operator.end();
  world.until(() => operators.every(({ replies }) => replies.length > 0), 1000);
  const answers = operators.map(({ replies }, at) => ({
    name: `${at}`,
    answer: JSON.parse(show(replies[0]!).slice(1)),
  }));
  return JSON.parse(topJson(loadOf(answers), 100));
}

function counts(rows: readonly Row[], ...fields: readonly string[]): Record<string, number> {
  const sums: Record<string, number> = {};
  for (const row of rows) {
    const name = fields.map((field) => row[field]).join(' ');
    sums[name] = (sums[name] ?? 0) + Number(row['count']);
  }
  return sums;
}

const times = (count: number, ...lines: readonly string[]): string[] =>
  Array.from({ length: count }, () => lines).flat();

const errorstats = (world: GatewayWorld): string =>
  [...world.direct('INFO errorstats').matchAll(/errorstat_(\w+):count=(\d+)/g)]
    .map(([, code, count]) => `${code} ${count}`)
    .join(', ');

const APP = 'ACL SETUSER app on nopass allkeys allchannels +@all -flushdb';

describe('dkvs top reports what programs send through a gateway', () => {
  it('for a mix of pipelines, transactions, scripts, blocking commands and errors', () => {
    const world = new GatewayWorld();
    world.program(APP, 'RPUSH list x');
    const named = (name: string) => world.program('AUTH app any', `CLIENT SETNAME ${name}`);
    const [shop, legacy] = [named('shop'), named('legacy')];
    const workers = [named('worker'), named('worker'), named('worker'), named('worker')] as const;
    const { commands, errors, keys, programs } = top(world, () => {
      shop.call(...times(3, 'MULTI', ...times(5, 'INCR n'), 'EXEC'));
      for (const line of ['WATCH n', 'MULTI', 'GET list', 'INCRBY n x', 'PING', 'EXEC'])
        shop.call(line);
      shop.call("EVAL redis.call('GET','n');redis.pcall('INCR','list') 0");
      shop.call("EVAL redis.call('INCR','list') 0");
      // The gateway sends the commands after the first invalid one twice.
      const invalid = [
        'SET a 1',
        'SET a 1 BAD',
        'SET a 2',
        'FLUSHDB',
        'SET a 3',
        'GET list',
        'GET a',
      ];
      legacy.call(...times(2, ...invalid));
      legacy.call(...times(3, 'JSON.GET a', 'GET'), `EVALSHA ${'0'.repeat(40)} 0`, 'QUIT');
      for (const worker of workers.slice(0, 3)) {
        worker.pipeline('BRPOP jobs 0');
        world.run(50);
      }
      workers[3].pipeline('XREAD BLOCK 0 STREAMS events $');
      world.run(100);
      shop.call('LPUSH jobs 1 2', 'XADD events * a b');
      for (const worker of [workers[0], workers[1], workers[3]]) assert.match(worker.take(), /^\[/);
      workers[0].call('BRPOP jobs 0.05');
      workers[0].call('BRPOP jobs 0.05');
    });
    assert.deepEqual(counts(commands, 'name'), {
      ...{ MULTI: 4, INCR: 15, EXEC: 4, WATCH: 1, INCRBY: 1, PING: 1, EVAL: 2, LPUSH: 1, XADD: 1 },
      ...{ SET: 8, FLUSHDB: 2, GET: 8, 'JSON.GET': 3, EVALSHA: 1, QUIT: 1, BRPOP: 5, XREAD: 1 },
    });
    assert.deepEqual(counts(programs, 'name'), { shop: 31, legacy: 22, worker: 6, '': 0 });
    assert.deepEqual(counts(keys, 'key'), { n: 17, list: 5, a: 8, jobs: 6, events: 2 });
    assert.deepEqual(counts(errors, 'name', 'command', 'code', 'reason'), {
      'shop GET WRONGTYPE ': 1,
      'shop INCRBY ERR not an integer': 1,
      'shop REDIS.PCALL WRONGTYPE ': 1,
      'shop EVAL WRONGTYPE ': 1,
      'legacy SET ERR syntax error': 2,
      'legacy FLUSHDB NOPERM ': 2,
      'legacy GET WRONGTYPE ': 2,
      'legacy JSON.GET ERR unknown command': 3,
      'legacy GET ERR wrong number of arguments': 3,
      'legacy EVALSHA NOSCRIPT ': 1,
    });
    assert.equal(errorstats(world), 'ERR 9, NOPERM 2, NOSCRIPT 1, WRONGTYPE 5');
    assert.match(world.direct('INFO commandstats'), /cmdstat_brpop:calls=5,/);
    assert.match(world.direct('CLIENT LIST'), /name=shop .* tot-cmds=33\b/);
  });

  it('without a login, and shows no value or password', { skip: slow }, () => {
    const world = new GatewayWorld();
    world.program('ACL SETUSER app on >right +@all');
    const stranger = world.program();
    const tables = top(world, () => {
      stranger.call('AUTH app s3cret', 'AUTH s3cret app', 's3cret s3cret', 'CONFIG s3cret');
      stranger.call("EVAL return(redis.error_reply('s3cret')) 0", 'INCRBY n s3cret');
      stranger.call('CLIENT MAINT_NOTIFICATIONS ON');
    });
    assert.deepEqual(counts(tables.errors, 'user', 'command', 'code'), {
      'app AUTH WRONGPASS': 1,
      ' AUTH WRONGPASS': 1,
      'default (UNKNOWN) ERR': 1,
      'default CONFIG (UNKNOWN) ERR': 1,
      'default CLIENT MAINT_NOTIFICATIONS ERR': 1,
      'default EVAL ERR': 1,
      'default INCRBY ERR': 1,
    });
    assert.doesNotMatch(JSON.stringify(tables) + world.direct('ACL LOG'), /s3cret/i);
  });

  it('also what the gateway answers by itself', { skip: slow }, () => {
    const world = new GatewayWorld();
    const [broken, shop] = ['broken', 'shop'].map((name) =>
      world.program(`CLIENT SETNAME ${name}`),
    );
    const { errors } = top(world, () => {
      broken!.raw(bytesOf('*1\r\n$x\r\n'));
      assert.match(broken!.take(), /^-ERR Protocol error/);
    });
    assert.deepEqual(counts(errors, 'name', 'command', 'code'), { 'broken (UNKNOWN) ERR': 1 });
    for (const node of world.nodes) world.cutFromGateway(node);
    shop!.pipeline('GET a', 'GET b');
    assert.match(shop!.take(2, 60_000), /^-LOADING .* -LOADING /);
    world.run(2000);
    const later = top(world, () => world.repair());
    assert.deepEqual(later.errors, [], 'old errors are no part of the present load');
    assert.equal(errorstats(world), 'ERR 1, LOADING 2');
  });

  it('once, if it is retried after a lost reply', { skip: slow }, () => {
    const world = new GatewayWorld();
    const shop = world.program('SET n 0');
    const { commands, errors } = top(world, () => {
      shop.pipeline('INCR n', 'INCR n');
      world.resetLinks(world.doubt('INCR', 'applied'));
      assert.equal(shop.take(2), ':1 :2');
    });
    assert.deepEqual([counts(commands, 'name'), errors], [{ INCR: 2 }, []]);
  });

  it('once, if its open transaction moves to a new link', { skip: slow }, () => {
    const world = new GatewayWorld();
    world.program(APP);
    const shop = world.program('AUTH app any');
    const { commands, errors } = top(world, () => {
      for (const lines of [['MULTI'], times(3, 'INCR n'), ['FLUSHDB']]) shop.call(...lines);
      world.resetLinks(world.leader!);
      world.run(500);
      shop.call('GET n');
      assert.match(shop.call('EXEC'), /^-EXECABORT/);
    });
    const sent = commands.filter(({ count }) => count !== 0);
    assert.deepEqual(counts(sent, 'name'), { MULTI: 1, INCR: 3, FLUSHDB: 1, GET: 1, EXEC: 1 });
    assert.deepEqual(counts(errors, 'command', 'code'), {
      'FLUSHDB NOPERM': 1,
      'EXEC EXECABORT': 1,
    });
    assert.match(world.direct('ACL LOG'), /^\[\[\$count :1 /);
  });
});

describe('ACL LOG', { skip: slow }, () => {
  it("has the program's address for a wrong password at a gateway", () => {
    const world = new GatewayWorld();
    const admin = world.programAt(world.leader!.place, 'ACL SETUSER app on >right +@all');
    admin.call('AUTH app right', 'ACL SETUSER default off');
    world.run(500);
    world.program('AUTH app right');
    assert.match(world.program().call('AUTH app wrong'), /^-WRONGPASS/);
    assert.match(admin.call('ACL LOG 1'), / addr=program3:/);
  });
});

describe('CLIENT LIST', { skip: slow }, () => {
  const fieldOf = (world: GatewayWorld, name: string, field: string): string =>
    new RegExp(`name=${name} .*?\\b${field}=(\\S+)`).exec(world.direct('CLIENT LIST'))![1]!;

  for (const entrance of ['gateway', 'node']) {
    it(`has the bytes that a subscriber at a ${entrance} hasn't read`, () => {
      const world = new GatewayWorld({ limits: { subscriberOutputBytesMax: 2 ** 21 } });
      const setup = ['CLIENT SETNAME deaf', 'SUBSCRIBE news'];
      const deaf =
        entrance === 'node'
          ? world.programAt(world.leader!.place, ...setup)
          : world.program(...setup);
      const publisher = world.program();
      deaf.pause();
      for (let i = 0; i < 125; i++) publisher.call(`PUBLISH news ${'.'.repeat(8000)}`);
      world.run(600);
      for (const field of ['omem', 'tot-mem']) {
        const bytes = Number(fieldOf(world, 'deaf', field));
        assert.ok(bytes > 700_000 && bytes < 1_100_000, `${field}=${bytes}`);
      }
      deaf.resume();
      world.run(1000);
      assert.equal(fieldOf(world, 'deaf', 'omem'), '0');
    });
  }

  it('has the flags of a transaction, and of a changed key', () => {
    const world = new GatewayWorld();
    const shop = world.program('CLIENT SETNAME shop', 'SELECT 1', 'WATCH k');
    const flags = () => fieldOf(world, 'shop', 'flags');
    world.program('SET k 1');
    assert.equal(flags(), 'N');
    shop.call('MULTI');
    assert.equal(flags(), 'x');
    world.program('SELECT 1', 'SET k 1');
    assert.equal(flags(), 'xd');
    shop.call('EXEC');
    assert.equal(flags(), 'N');
  });
});
