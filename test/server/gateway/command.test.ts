import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { describe, it, type TestContext } from 'node:test';
import { gatewayMetrics } from '../../../src/server/gateway/gateway-metrics.ts';
import { CONNECT, CUT_OFF } from '../../../src/server/serve-contract.ts';
import { slow } from '../../amount.ts';
import { STEADY_MS } from '../../real/timing.ts';
import { missingTool } from '../../tools.ts';
import { ask, GatewayRig, HTTP, LISTEN, typeAt } from './gateway-rig.ts';

describe('dkvs gateway', { skip: slow }, () => {
  it('takes its settings from flags, variables and a file', async (t) => {
    const rig = await GatewayRig.create(t);
    await rig.alone();
    const file = join(rig.folder, 'gateway.json');
    writeFileSync(file, JSON.stringify({ connect: [rig.address(1)], 'log-level': 'error' }));
    const flags = [`--config=${file}`, `--http=${rig.port(HTTP)}`];
    const gateway = await rig.ready(rig.run(flags, { DKVS_LISTEN: rig.address(LISTEN) }));
    assert.equal(gateway.io.stdout.text, `ready gateway ${rig.address(LISTEN)}\n`);
    assert.equal(await typeAt(rig.dial(), 'INCR n', 'GET n'), ':1 $1 1');
    assert.deepEqual([await gateway.stop(), gateway.log, gateway.io.listeners], [0, '', 0]);
  });

  it('is live before its cluster starts, and ready only while it has a leader', async (t) => {
    const rig = await GatewayRig.create(t);
    const gateway = await rig.gateway().listens();
    assert.equal(await rig.get('/health/live'), '200 ok\n');
    assert.match(await rig.get('/health/ready'), /^503 \w+ \w+/);
    assert.match(await rig.get('/metrics'), /^dkvs_gateway_ready 0$/m);
    assert.match(await rig.get('/'), /^404 .*\/metrics/);
    assert.match(await rig.get('/metrics', 'POST'), /^405 /);
    const node = await rig.alone();
    await rig.ready(gateway);
    await node.stop();
    await gateway.until(async () => /^503/.test(await rig.get('/health/ready')), 'a failed check');
  });

  it('counts its clients, and refuses those above --max-clients', async (t) => {
    const rig = await GatewayRig.create(t);
    await rig.alone();
    const gateway = await rig.ready(rig.gateway('--max-clients=2'));
    for (const reply of [':1', ':2']) assert.equal(await ask(rig.dial(), 'INCR n'), reply);
    const metrics = (await rig.get('/metrics')).slice('200 '.length);
    for (const line of ['clients 2', 'clients_limit 2', 'commands_total 2', 'waiting_commands 0'])
      assert.ok(metrics.includes(`\ndkvs_gateway_${line}\n`), `${line} in ${metrics}`);
    assert.equal(metrics.match(/^\w+(\{.*\})? [\d.]+$/gm)!.length, gatewayMetrics.length);
    assert.match(await text(rig.dial()), /^-ERR max number of clients/);
    await gateway.logs(/Refuses new clients at the limit of 2/);
    assert.match(await rig.get('/metrics'), /^dkvs_gateway_refused_connections_total 1$/m);
    if (missingTool('promtool')) return;
    const { status, stderr } = spawnSync('promtool', ['check', 'metrics'], { input: metrics });
    assert.equal(status, 0, `${stderr}`);
  });

  it('names a port that is in use, and leaves its other port free', async (t) => {
    const rig = await GatewayRig.create(t);
    await rig.gateway().listens();
    for (const [flag, message] of [
      ['--http=off', /can't listen at .*: the port is in use/],
      [`--listen=${rig.port(7)}`, /can't serve HTTP at .*: the port is in use/],
    ] as const) {
      const second = rig.gateway(flag);
      assert.equal(await second.exitCode, 1);
      assert.match(second.log, message);
    }
    await rig.gateway('--http=off', `--listen=${rig.port(7)}`).listens();
  });

  it('shows no password, and lends no login to its clients', async (t) => {
    const rig = await GatewayRig.create(t);
    await rig.alone();
    assert.equal(await rig.ask('ACL SETUSER default >hunter2'), 'OK');
    const url = `redis://:hunter2@${rig.address(1)}`;
    const withLogin = rig.gateway(`--connect=${url}`);
    assert.equal(await withLogin.exitCode, 2);
    assert.match(withLogin.log, /takes no login/);
    const gateway = await rig.ready(
      rig.gateway(`--connect=${rig.address(1)}`, '--log-level=debug'),
    );
    const lines = ['INCR n', 'AUTH hunter3', 'AUTH hunter2', 'INCR n', 'AUTH "hunter2'];
    const replies = await typeAt(rig.dial(), ...lines);
    assert.match(replies, /^-NOAUTH .* -WRONGPASS .* \+OK :1 -ERR /);
    const misplaced = rig.gateway(url);
    assert.equal(await misplaced.exitCode, 2);
    const shown = [replies, gateway.log, withLogin.log, misplaced.log, await rig.get('/metrics')];
    assert.doesNotMatch(shown.join(), /hunter/);
  });
});

describe('a stop of dkvs gateway with a forgotten WATCH', { skip: slow }, () => {
  async function stopping(t: TestContext, servicePid: number) {
    const rig = await GatewayRig.create(t);
    await rig.alone();
    const flags = [`--connect=${rig.address(1)}`, `--listen=${rig.port(LISTEN)}`];
    const env = { INVOCATION_ID: '1', SYSTEMD_EXEC_PID: String(servicePid) };
    const gateway = await rig.run([...flags, '--stop-timeout=1h'], env).listens();
    const watcher = rig.dial();
    assert.equal(await ask(watcher, 'WATCH n'), '+OK');
    const exitCode = gateway.stop();
    await gateway.logs(/Stopping: SIGTERM/);
    return { rig, watcher, exitCode };
  }

  it('keeps serving new clients if it is the main process of a systemd service', async (t) => {
    const { rig, watcher, exitCode } = await stopping(t, process.pid);
    assert.equal(await typeAt(rig.dial(), 'INCR n'), ':1');
    watcher.destroy();
    assert.equal(await exitCode, 0);
  });

  it('frees its port if a supervisor runs it, even if that runs under systemd', async (t) => {
    const { rig, watcher, exitCode } = await stopping(t, process.ppid);
    await rig.gateway().listens();
    watcher.destroy();
    assert.equal(await exitCode, 0);
  });
});

describe('a stop of dkvs gateway with a write in flight', { skip: slow }, () => {
  /** The write is in the leader's log, and can't be committed until `heal`. */
  async function stopping(t: TestContext, timeout: string) {
    const rig = await GatewayRig.create(t);
    const flags = ['--supervised', `--election-timeout=${STEADY_MS}ms`];
    const nodes = await rig.cluster(flags, flags);
    const gateway = await rig.ready(rig.gateway(`--stop-timeout=${timeout}`));
    const client = rig.dial();
    assert.equal(await ask(client, 'INCR n'), ':1');
    nodes[0]!.io.typeLine(CUT_OFF);
    client.write('INCR n\r\n');
    const reply = text(client).catch(() => '');
    const isWaiting = async () => /_waiting_commands 1$/m.test(await rig.get('/metrics'));
    await gateway.until(isWaiting, 'the write');
    gateway.io.signal('SIGINT');
    return { rig, gateway, reply, heal: () => nodes[0]!.io.typeLine(CONNECT) };
  }

  it('frees the ports for a successor, and delivers the reply', async (t) => {
    const { rig, gateway, reply, heal } = await stopping(t, '5m');
    await gateway.logs(/Stopping: SIGINT/);
    const successor = await rig.gateway().listens();
    heal();
    assert.deepEqual([await reply, await gateway.exitCode], [':2\r\n', 0]);
    await rig.ready(successor);
    assert.equal(await typeAt(rig.dial(), 'INCR n'), ':3');
  });

  for (const [cause, timeout] of [
    ['a second signal', '1h'],
    ['--stop-timeout', '50ms'],
  ] as const) {
    it(`is cut short by ${cause}, without a reply`, async (t) => {
      const { gateway, reply, heal } = await stopping(t, timeout);
      if (cause === 'a second signal') gateway.io.signal('SIGINT');
      assert.deepEqual([await reply, await gateway.exitCode], ['', 1]);
      assert.match(gateway.log, /may have been applied/);
      heal();
    });
  }
});
