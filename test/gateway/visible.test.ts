import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { bytesOf } from '../../src/base/bytes/bytes.ts';
import { Gateway } from '../../src/gateway/gateway.ts';
import type { LogLine } from '../../src/platform/log.ts';
import type { Address } from '../../src/platform/network.ts';
import { GATEWAY_FORGOTTEN_MS } from '../../src/service/gateway/gateways.ts';
import { SimClock } from '../../src/sim/platform/clock.ts';
import { SimProcess } from '../../src/sim/platform/process.ts';
import { slow } from '../amount.ts';
import { type Node, SimClient, smallLimits, World } from '../replica/world.ts';
import { PROBE } from './probe.ts';

const LOGIN = ['AUTH', 'admin', 'the-secret-of-the-admin'];

function protectedWorld(): World {
  const world = new World(1, 3, smallLimits);
  for (const node of world.nodes) node.adminPassword = bytesOf(LOGIN[2]!);
  world.startAll();
  world.elect();
  world.upgraded();
  return world;
}

interface Setup {
  readonly seeds?: readonly Address[];
  readonly clientsMax?: number;
  /** The host that a name leads to. */
  readonly resolve?: (host: string) => string;
  /** The address that the gateway sees a program at. */
  readonly remote?: Address;
}

let gateways = 0;

function startGateway(world: World, host: string, setup: Setup = {}) {
  const { seeds = world.members, clientsMax = 10, resolve = (name) => name, remote } = setup;
  const process = new SimProcess(world.scheduler);
  const network = world.network.attach(host, process);
  const logs: LogLine[] = [];
  const gateway = new Gateway({
    identity: { id: `${++gateways}a`, host: `${host} ü`, listen: '[::1]:6379', version: '9.9.9' },
    nodes: seeds.map(({ host, port }) => ({ host, port })),
    network: {
      connect: (to, handlers) => network.connect({ ...to, host: resolve(to.host) }, handlers),
    },
    clock: new SimClock(world.scheduler, process),
    random: world.scheduler.random.fork(),
    onBug: assert.ifError,
    log: (line) => logs.push(line),
    limits: { ...world.limits, clientsMax },
  });
  const place = { host, port: 6379 };
  network.listen(
    place,
    (stream, real) => gateway.accept(stream, remote ?? real),
    () => gateway.start(),
  );
  world.run(300);
  let programs = 0;
  const stranger = () => new SimClient(world, `${host}-${++programs}`, { place }, place.port);
  const warnings = () => logs.filter(({ level }) => level !== 'info').map(({ message }) => message);
  return { gateway, logs, warnings, stranger, program: () => loggedIn(stranger()) };
}

function loggedIn(client: SimClient): SimClient {
  assert.equal(client.ask(...LOGIN), '+OK');
  return client;
}

const gatewaysAt = (admin: SimClient): readonly Record<string, unknown>[] =>
  JSON.parse(admin.ask('STATUS').slice(1)).gateways;

const addressIn = (line: string): string => /addr=(\S+)/.exec(line)![1]!;

describe('a node', { skip: slow }, () => {
  test("shows the age and the idle time of a gateway's client that has moved to it", () => {
    const world = protectedWorld();
    const { program } = startGateway(world, 'app');
    const [leaked, busy] = ['leaked', 'busy'].map((name) => {
      const client = program();
      client.ask('CLIENT', 'SETNAME', name);
      return client;
    });
    world.run(10_000);
    world.kill(world.leader!);
    const admin = loggedIn(world.client(world.elect()));
    world.run(2000);
    assert.equal(busy!.ask('INCR', 'n'), ':1');
    const list = admin.ask('CLIENT', 'LIST');
    assert.match(list, /name=leaked age=1[2-4] idle=1[2-4] /);
    assert.match(list, /name=busy age=1[2-4] idle=0 /);
    assert.equal(admin.ask('CLIENT', 'KILL', 'MAXAGE', '11', 'USER', 'admin'), ':2');
    world.run(500);
    assert.deepEqual([leaked!.closed, admin.closed], [true, false]);
  });

  test('shows each gateway once, and forgets one that has stopped or is cut off', () => {
    const world = protectedWorld();
    const seeds = [{ host: 'alias', port: 7001 }, ...world.members];
    const resolve = (host: string) => (host === 'alias' ? world.members[0]!.host : host);
    const first = startGateway(world, 'app1', { seeds, resolve });
    startGateway(world, 'app2');
    first.program();
    first.program();
    world.run(500);
    const admins = world.nodes.map((node) => loggedIn(world.client(node)));
    const same = { listen: '[::1]:6379', version: '9.9.9' };
    for (const admin of admins) {
      assert.deepEqual(
        gatewaysAt(admin).map(({ id: _, ...rest }) => rest),
        [
          { ...same, host: 'app1__', ip: 'app1', clients: 2 },
          { ...same, host: 'app2__', ip: 'app2', clients: 0 },
        ],
      );
    }
    assert.match(
      admins[0]!.ask('INFO'),
      /_gateways:2\s+gateway0:id=\w+,host=app1__,listen=\S+:6379,version=9.9.9,clients=2,ip=app1\s/,
    );
    first.gateway.close();
    world.network.cut('app2', world.nodes[0]!.place.host);
    world.run(GATEWAY_FORGOTTEN_MS + 500);
    const ips = admins.map((admin) => gatewaysAt(admin).map(({ ip }) => ip));
    assert.deepEqual(ips, [[], ['app2'], ['app2']]);
  });

  test('keeps showing a gateway while its connection is replaced', () => {
    const world = protectedWorld();
    const admin = loggedIn(world.client(world.leader!));
    startGateway(world, 'app');
    const accepted = () => /total_connections_received:(\d+)/.exec(admin.ask('INFO'))![1];
    const before = accepted();
    world.network.breakOff('app', world.leader!.place.host, () => true);
    for (let ms = 0; ms < 1000; ms += 50) {
      assert.equal(gatewaysAt(admin).length, 1);
      world.run(50);
    }
    assert.notEqual(accepted(), before);
  });
});

describe('CLIENT', { skip: slow }, () => {
  test('identifies a program by its own address, even after a failover', () => {
    const world = protectedWorld();
    const program = startGateway(world, 'app').program();
    const address = addressIn(program.ask('CLIENT', 'INFO'));
    assert.match(address, /^app-1:\d+$/);
    world.kill(world.leader!);
    assert.equal(program.ask('INCR', 'n'), ':1');
    const admin = loggedIn(world.client(world.elect()));
    assert.ok(admin.ask('CLIENT', 'LIST').includes(` addr=${address} `));
    admin.ask('CONFIG', 'SET', 'slowlog-log-slower-than', '0');
    program.ask('INCR', 'n');
    assert.ok(admin.ask('SLOWLOG', 'GET').includes(address));
    assert.equal(admin.ask('CLIENT', 'KILL', address), '+OK');
    assert.ok(world.reaches(() => program.closed));
  });

  test('tells programs apart that have the same address on two machines', () => {
    const world = protectedWorld();
    const remote = { host: '127.0.0.1', port: 40_000 };
    const [one, two, three] = ['app1', 'app2', 'app3'].map((host) =>
      startGateway(world, host, { remote }).program(),
    ) as [SimClient, SimClient, SimClient];
    assert.equal(addressIn(one.ask('CLIENT', 'INFO')), '127.0.0.1:40000');
    assert.match(one.ask('CLIENT', 'LIST'), / addr=app2:40000 .* addr=app3:40000 /s);
    assert.equal(one.ask('CLIENT', 'KILL', 'ADDR', 'app2:40000'), ':1');
    one.ask('CLIENT', 'KILL', '127.0.0.1:40000');
    world.run(500);
    assert.deepEqual([one.closed, two.closed, three.closed], [true, true, false]);
  });

  test('tells the programs at a Unix socket apart', () => {
    const world = protectedWorld();
    const { program } = startGateway(world, 'app', { remote: { host: '', port: 0 } });
    const [one, two] = [program(), program()];
    const address = addressIn(two.ask('CLIENT', 'INFO'));
    assert.equal(address, `unix@app${two.ask('CLIENT', 'ID')}`);
    assert.equal(one.ask('CLIENT', 'KILL', 'ADDR', address), ':1');
    assert.ok(world.reaches(() => two.closed));
  });

  test('shows the address that a gateway reports only after a login, and only if it is valid', () => {
    const world = protectedWorld();
    const admin = loggedIn(world.client(world.leader!));
    const client = world.client(world.leader!);
    const { cluster } = JSON.parse(client.ask(...PROBE).slice(1));
    const id = `${2 ** 48}`;
    const shown = (...address: readonly string[]) => {
      assert.match(client.ask('GATEWAY', 'ATTACH', cluster, id, 'commands', ...address), /^\+/);
      return addressIn(admin.ask('CLIENT', 'LIST', 'ID', id));
    };
    const real = shown();
    assert.match(real, /^client\d+:\d+$/);
    assert.equal(shown('10.0.0.1', '5'), real);
    loggedIn(client);
    assert.equal(shown('10.0.0.1', '5'), '10.0.0.1:5');
    assert.equal(shown('fe80::1%eth0', '5', 'later'), '[fe80::1%eth0]:5');
    for (const host of ['a user=root', 'a\nid=1', '\x1b[2J', '', 'a'.repeat(109)])
      assert.equal(shown(host, '5'), real);
    for (const port of ['65536', '-1', '1e3', '']) assert.equal(shown('10.0.0.1', port), real);
  });
});

describe('a gateway', { skip: slow }, () => {
  const reachedBy = ({ stats }: Gateway) => Object.fromEntries(stats.reached);
  const ALL = { n1: true, n2: true, n3: true };

  test('logs once a minute that it is at its client limit, and counts all refused clients', () => {
    const world = protectedWorld();
    const { gateway, program, stranger, warnings } = startGateway(world, 'app', { clientsMax: 1 });
    program();
    const refuse = () => assert.match(stranger().ask('PING'), /^-ERR max number of clients/);
    for (let i = 0; i < 3; i++) refuse();
    assert.equal(warnings().length, 1);
    world.run(60_000);
    refuse();
    assert.match(warnings().join('\n'), /^.*limit of 1 \(1 refused.*\n.*\(4 refused.*$/);
    assert.equal(gateway.stats.refusedConnections, 4);
  });

  test("reports a member that it can't reach, even if it never has", () => {
    const world = protectedWorld();
    const [hidden, seed] = world.nodes.filter((node) => node !== world.leader) as [Node, Node];
    world.network.cut('app', hidden.place.host);
    const { gateway, program, warnings } = startGateway(world, 'app', { seeds: [seed.place] });
    program();
    world.run(3000);
    assert.deepEqual(reachedBy(gateway), { ...ALL, [hidden.place.name]: false });
    assert.equal(warnings().filter((text) => text.includes(`${hidden.place.host}:`)).length, 1);
    world.network.healAll();
    world.run(3000);
    assert.deepEqual(reachedBy(gateway), ALL);
  });

  test('does not report a member that was removed, although it was given its address', () => {
    const world = protectedWorld();
    const { gateway, program } = startGateway(world, 'app');
    const removed = world.nodes.find((node) => node !== world.leader)!;
    assert.doesNotMatch(program().ask('MEMBER', 'REMOVE', removed.place.name), /^-/);
    world.kill(removed);
    world.run(3000);
    assert.deepEqual(Object.values(reachedBy(gateway)), [true, true]);
  });

  test('warns about an address only while its member answers at no other address', () => {
    const world = protectedWorld();
    const seeds = world.members.map(({ host, port }) => ({ host: `${host}.far`, port }));
    const resolve = (host: string) => (host.endsWith('.far') ? host.slice(0, -4) : 'nowhere');
    const { gateway, logs, program, warnings } = startGateway(world, 'app', { seeds, resolve });
    program();
    world.run(5000);
    assert.deepEqual([warnings(), reachedBy(gateway)], [[], ALL]);
    const lost = world.nodes.find((node) => node !== world.leader)!;
    const { host, name } = lost.place;
    world.kill(lost);
    world.run(1000);
    const warned = warnings().map((text) => /at (\S+):/.exec(text)![1]);
    assert.deepEqual(warned.sort(), [host, `${host}.far`]);
    assert.deepEqual(reachedBy(gateway), { ...ALL, [name]: false });
    world.start(lost);
    world.run(2000);
    assert.match(logs.at(-1)!.message, /\.far:\d+ answers$/);
  });
});
