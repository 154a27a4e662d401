import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { connect as connectLowLevel } from '../../../src/api/client.ts';
import { connect } from '../../../src/api/index.ts';
import { EmbeddedNode, startNode } from '../../../src/api/server.ts';
import { testCluster } from '../../../src/api/testing.ts';
import { slow } from '../../amount.ts';
import { worlds } from '../test-world.ts';
import { refuses, type Untyped, untyped } from './untyped.ts';

const start = worlds({ nodes: 1 });
const run = () => {};

describe("another library's option", () => {
  it('is refused before any effect, and the error names ours', async () => {
    const world = await start();
    const db = untyped(world);
    await db.set('lock', 'theirs');
    world.commands.length = 0;
    const rows: [() => unknown, RegExp][] = [
      [() => db.set('k', 1, { expireIn: 5 }), /no option expireIn\. Use ttl/],
      [() => db.set('k', 1, { PXAT: 5 }), /no option PXAT\. Use ttl/],
      [() => db.set('k', 1, 'EX', 5), /can't use 5\. .*option ttl/],
      [() => db.map('m:', { EX: 5 }), /no option EX\. Use ttl/],
      [() => db.delete('lock', { IFEQ: 'mine' }), /no option IFEQ\. Use ifValue/],
      [() => db.delete('lock', { IFEQ: undefined }), /no option IFEQ/],
      [() => db.delete('lock', null), /must be a plain object/],
      [() => db.delete('lock', 'other'), /must be a plain object/],
      [() => connect('127.0.0.1:1', { db: 1 } as Untyped), /no option db\. Use database/],
      [() => db.queue('q').add(1, { jobId: 'a' }), /no option jobId\. Use id/],
      [() => db.increment('n', 1, { ttl: 5 }), /can't use \{ ttl \}\. .*expire/],
      [() => db.set('lock', 1, { ifRevision: undefined }), /ifRevision .* undefined.*ifAbsent/],
      [() => db.map('').delete('lock', { ifRevision: undefined }), /ifRevision .* undefined/],
      [() => db.delete('lock', { ifValue: undefined }), /ifValue .* undefined/],
      [() => db.set('lock', 1, { ifAbsent: 'false' }), /true or false/],
      [() => db.map('m:', { ttl: 5 }).set('k', 1, { ttl: null }), /ttl must be/],
      [
        () =>
          db.transaction((tx: Untyped) => {
            tx.increment('n');
            tx.set('lock', 1, { ifAbsent: true });
          }),
        /no option ifAbsent\. .*read the key/,
      ],
      [
        () => db.transaction((tx: Untyped) => tx.in(db.map('')).set('lock', 1, { ifAbsent: true })),
        /no option ifAbsent/,
      ],
    ];
    for (const [call, message] of rows) await refuses(call, message);
    assert.deepEqual(world.commands, []);
  });

  it("doesn't count if it is undefined", async () => {
    const db = untyped(await start());
    assert.equal(await db.set('k', 1, { ttl: undefined, other: undefined }, undefined), true);
  });
});

/** For each method, valid values of all its arguments. `OPTIONS` stands for an object of options. */
type Calls = Readonly<Record<string, readonly unknown[]>>;
const OPTIONS = {};

/** The methods that programs don't call, and those that take any number of values. */
const OTHERS =
  `keysWith valuesOf finishTasks endWaits call viewIn entriesIn fullKey withTtl ttlMsOf keepsTtl
  keepingTtl jsonOf decoded parsed check addition setting adding deleting trimming changing scoring endsOf
  first push unshift store checkOwner hash.delete set.add set.delete sortedSet.delete origin follow submit
  lineTo pendingOn ask answered start optionsFor`.split(/\s+/);

function methodsOf(object: object): string[] {
  const names = new Set<string>();
  for (let one = object; one !== Object.prototype; one = Object.getPrototypeOf(one)) {
    const isInstance = one === object && Object.getPrototypeOf(one) !== Object.prototype;
    for (const [name, { value }] of Object.entries(Object.getOwnPropertyDescriptors(one)))
      if (typeof value === 'function' && name !== 'constructor' && !isInstance) names.add(name);
  }
  return [...names];
}

/** @param isComplete whether every method that isn't among `OTHERS` must be in `calls` */
async function tryAll(owner: string, object: Untyped, calls: Calls, isComplete = true) {
  const isOther = (name: string) => OTHERS.includes(name) || OTHERS.includes(`${owner}.${name}`);
  const missing = methodsOf(object).filter((name) => !(name in calls) && !isOther(name));
  if (isComplete) assert.deepEqual(missing, [], owner);
  for (const [name, args] of Object.entries(calls)) {
    await refuses(() => object[name](...args, { surplus: 1 }), /can't use \{ surplus \}/);
    const misspelled = args.map((arg) => (arg === OPTIONS ? { tymeout: 1 } : arg));
    if (args.includes(OPTIONS))
      await refuses(async () => (await object[name](...misspelled)).next(), /no option tymeout/);
  }
}

describe('every public method', () => {
  it('refuses a misspelled option and a surplus argument', { skip: slow }, async () => {
    const world = await start();
    const db = untyped(world);
    const close = { close: [] };
    const lock = await db.lock('lock');
    const running: [Untyped, Calls][] = [
      [lock, { release: [] }],
      [await db.map('h:').hold('a', 1), { set: [1], release: [] }],
      [await db.map('m:').mirror(), { get: ['a'], has: ['a'], ...close }],
      [await db.changes(), close],
      [await db.watchLeader('e'), close],
      [await db.subscribe('c'), { messages: [], ...close }],
      [db.elect('e', run), close],
      [db.every('s', '1h', run), close],
      [db.queue('w').work(run), close],
    ];
    for (const [object, calls] of running) await tryAll('', object, calls, false);

    const values = {
      get: ['k'],
      getMany: [['k']],
      set: ['k', 1, OPTIONS],
      increment: ['k', 1],
      delete: ['k', OPTIONS],
      expire: ['k', 1],
      entry: ['k'],
      keys: ['k', OPTIONS],
    };
    await tryAll('bytes', db.bytes, values);
    await tryAll('db', db, {
      ...values,
      ready: [OPTIONS],
      command: [['INCR', 'k'], OPTIONS],
      map: ['k', OPTIONS],
      hash: ['k', OPTIONS],
      list: ['k', OPTIONS],
      setOf: ['k'],
      sortedSet: ['k'],
      queue: ['k', OPTIONS],
      every: ['k', '1h', run, OPTIONS],
      limit: ['k', OPTIONS],
      transaction: [run],
      lock: ['k', OPTIONS],
      withLock: ['k', OPTIONS, run],
      elect: ['k', OPTIONS, run],
      leader: ['k'],
      watchLeader: ['k', OPTIONS],
      publish: ['k', 1],
      subscribe: ['k', OPTIONS],
      changes: ['k', OPTIONS],
      end: [],
      ...close,
    });
    const targets: [string, Untyped, both: Calls, outside: Calls][] = [
      [
        'map',
        db.map('k'),
        { get: ['k'], getMany: [['k']], set: ['k', 1, OPTIONS] },
        {
          update: ['k', run, OPTIONS],
          hold: ['k', 1, OPTIONS],
          delete: ['k', OPTIONS],
          entries: [OPTIONS],
          changes: [OPTIONS],
          mirror: [OPTIONS],
        },
      ],
      [
        'hash',
        db.hash('k'),
        {
          get: ['k'],
          getMany: [['k']],
          has: ['k'],
          size: [],
          entries: [],
          set: ['k', 1],
          setMany: [{ k: 1 }],
          increment: ['k', 1],
        },
        {},
      ],
      [
        'list',
        db.list('k'),
        { at: [0], slice: [0, 1], size: [], values: [], trim: [0, 1] },
        { pop: [], shift: [] },
      ],
      ['set', db.setOf('k'), { has: ['k'], size: [], values: [] }, {}],
      [
        'sortedSet',
        db.sortedSet('k'),
        {
          score: ['k'],
          rank: ['k'],
          top: [1],
          bottom: [1],
          size: [OPTIONS],
          entries: [OPTIONS],
          set: ['k', 1],
          increment: ['k', 1],
        },
        {},
      ],
      [
        'queue',
        db.queue('k'),
        { add: [1, OPTIONS] },
        { work: [run, OPTIONS], counts: [], get: ['k'], failed: [], retry: ['k'], remove: ['k'] },
      ],
    ];
    for (const [owner, target, both, outside] of targets)
      await tryAll(owner, target, { ...both, ...outside });
    await db.transaction(async (tx: Untyped) => {
      await tryAll('tx', tx, {
        get: ['k'],
        getBytes: ['k'],
        set: ['k', 1, OPTIONS],
        increment: ['k', 1],
        delete: ['k'],
        expire: ['k', 1],
        in: [db.map('k')],
        require: [lock],
      });
      for (const [owner, target, both] of targets)
        await tryAll(owner, tx.in(target), owner === 'map' ? { ...both, delete: ['k'] } : both);
    });
    assert.deepEqual([await db.call('KEYS', 'k*'), world.warnings], [[], []]);
  });

  it('of the other modules does, too', { skip: slow }, async () => {
    const nodes = ['127.0.0.1:1'];
    const functions = { connect, connectLowLevel, startNode, testCluster };
    await tryAll('', functions, {
      connect: [nodes, OPTIONS],
      connectLowLevel: [nodes, OPTIONS],
      startNode: [OPTIONS],
      testCluster: [OPTIONS],
    });
    const client = connectLowLevel(nodes);
    // A closed client sends nothing, whether or not the checks work.
    client.close();
    await tryAll('', client, {
      command: [['PING'], OPTIONS],
      readStale: [['GET', 'k'], OPTIONS],
      transaction: [[], OPTIONS],
      getWithRevision: ['k', OPTIONS],
      changes: ['k', OPTIONS],
      nextRevision: [OPTIONS],
      commandTo: [nodes[0], ['PING'], OPTIONS],
      statusOf: [nodes[0], OPTIONS],
      ...{ close: [] },
    });
    for (const guards of [undefined, [{ key: 'k' }], [{ key: 'k', revision: 1, value: 'a' }]])
      await refuses(() => client.transaction([], { guards } as Untyped), /guard/);
    await refuses(() => client.command(['SET', 'k', null as Untyped]), /argument 2/);
    const node = new EmbeddedNode({ ended: new Promise(run) } as Untyped, 'n1', {
      nodes,
      tls: null,
    } as Untyped);
    await tryAll('', node, {
      connect: [OPTIONS],
      whyNotReady: [],
      ready: [OPTIONS],
      stop: [],
      leave: [OPTIONS],
    });
    for (const options of [
      { address: nodes[0] },
      { settings: { data: 'b' } },
      { settings: { http: null } },
    ])
      await refuses(
        () => startNode({ data: 'unused', ...options } as Untyped),
        /address|data|http/,
      );
    await using cluster = await testCluster({ nodes: 1 });
    await tryAll(
      '',
      cluster,
      {
        connect: [OPTIONS],
        advance: [1],
        kill: ['n1'],
        restart: ['n1'],
        freeze: ['n1'],
        resume: ['n1'],
        cutOff: ['n1', OPTIONS],
        reconnect: [],
        loseReply: [run],
        clear: [],
        listen: [],
        close: [],
      },
      false,
    );
  });

  it('can be the callback of map or forEach, or listen to a signal', async () => {
    const db = untyped(await start());
    const keys = ['a', 'b', 'a'];
    await Promise.all(keys.map(db.increment, db));
    assert.deepEqual(await Promise.all(keys.map(db.get, db)), ['2', '1', '2']);
    await db.transaction((tx: Untyped) => keys.forEach(tx.delete, tx));
    assert.equal(await db.call('DBSIZE'), 0);
    await db.end('SIGTERM', 15);
  });
});

describe('PUBLISH', () => {
  it('returns the number of receivers', async () => {
    const db = untyped(await start());
    assert.equal(await db.call('PUBLISH', 'news', 'a'), 0);
    await db.subscribe('news');
    assert.equal(await db.call('PUBLISH', 'news', 'b'), 1);
  });
});

describe('a method with any number of values', () => {
  it('refuses to be the callback of forEach', async () => {
    const list = untyped(await start()).list('list');
    await refuses(() => ['a'].map(list.push, list)[0], /Write list\.push\(\.\.\.values\)/);
    assert.equal(await list.push('a', 0, ['b']), 3);
  });
});
