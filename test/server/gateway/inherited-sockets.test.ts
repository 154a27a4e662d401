import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { describe, it, type TestContext } from 'node:test';
import { slow } from '../../amount.ts';
import { fetchWhole } from '../../fetch-whole.ts';
import { DKVS, Program } from '../../real/program.ts';
import { missingFile, missingTool } from '../../tools.ts';
import { until } from '../../until.ts';
import { ask, GatewayRig, LISTEN, typeAt } from './gateway-rig.ts';

/** Plays systemd: holds the listed sockets, and runs the command for each line of input. */
const SOCKET_UNIT = `
  use IO::Socket; $^F = 99; $| = 1;
  my @sockets = map {
    m{^/} ? IO::Socket::UNIX->new(Local => $_, Listen => 9)
      : IO::Socket::INET->new(LocalAddr => $_, Listen => 9, ReuseAddr => 1) or die $!
  } split /,/, shift;
  my $pid;
  $SIG{TERM} = sub { kill 'KILL', $pid if $pid; exit };
  $SIG{USR1} = sub { kill 'TERM', $pid };
  print "bound\\n";
  while (<STDIN>) {
    $pid = fork or do { @ENV{'LISTEN_PID', 'LISTEN_FDS'} = ($$, 0 + @sockets); exec @ARGV };
    waitpid $pid, 0; $pid = 0;
    print "exit ", $? >> 8, "\\n";
  }`;

async function activate(t: TestContext, rig: GatewayRig, sockets: string[], ...flags: string[]) {
  const gateway = [...DKVS, 'gateway', `--connect=${rig.address(1)}`, ...flags];
  const unit = new Program(['perl', '-e', SOCKET_UNIT, sockets.join(), ...gateway]);
  t.after(() => unit.end('SIGTERM'));
  const start = () => unit.process.stdin!.write('\n');
  start();
  await unit.prints(/^(ready|exit) /m);
  return { unit, start, stop: () => unit.process.kill('SIGUSR1') };
}

describe('a gateway with the sockets of systemd', {
  skip: slow || missingTool('perl') || missingFile('/proc/self'),
}, () => {
  it('serves connections that have arrived between a stop and a start', async (t) => {
    const rig = await GatewayRig.create(t);
    await rig.alone();
    const path = join(rig.folder, 'a gateway.sock');
    const sockets = [rig.address(LISTEN), path];
    const { unit, start, stop } = await activate(t, rig, sockets);
    assert.ok(unit.stdout.endsWith(`ready gateway ${sockets}\n`), unit.output);
    assert.equal(await typeAt(rig.dial(), 'INCR n'), ':1');
    stop();
    await unit.prints(/^exit 0$/m);
    const replies = Promise.all([rig.dial(), connect(path)].map((one) => ask(one, 'INCR n')));
    start();
    assert.deepEqual((await replies).sort(), [':2', ':3']);
  });

  it('tells the nodes their address, instead of the default of --listen', async (t) => {
    const rig = await GatewayRig.create(t);
    await rig.alone();
    await activate(t, rig, [rig.address(LISTEN)]);
    const [, listen] = await until(
      async () => /listen=([^,\s]+)/.exec(await typeAt(rig.dial(), 'INFO gateways')),
      () => 'the gateway in INFO',
    );
    assert.equal(listen, rig.address(LISTEN));
  });

  for (const host of ['127.0.0.1', 'localhost']) {
    it(`finds --listen=${host} among them`, async (t) => {
      const rig = await GatewayRig.create(t);
      const listen = `--listen=${host}:${rig.port(LISTEN)}`;
      const { unit } = await activate(t, rig, [rig.address(LISTEN)], listen);
      assert.ok(unit.stdout.endsWith(`ready gateway ${rig.address(LISTEN)}\n`), unit.output);
    });
  }

  it('also serves a different --listen, with a warning', async (t) => {
    const rig = await GatewayRig.create(t);
    await rig.alone();
    const { unit } = await activate(t, rig, [rig.address(7)], `--listen=${rig.port(LISTEN)}`);
    assert.equal(await typeAt(rig.dial(), 'INCR n'), ':1');
    assert.equal(await typeAt(connect(rig.port(7), '127.0.0.1'), 'INCR n'), ':2');
    assert.match(unit.stderr, /not-in-socket-unit/);
  });

  it('serves programs while its HTTP port is in use, and opens that later', async (t) => {
    const rig = await GatewayRig.create(t);
    await rig.alone();
    const other = createServer().listen(rig.port(7), '127.0.0.1');
    t.after(() => other.close());
    await once(other, 'listening');
    const { unit } = await activate(t, rig, [rig.address(LISTEN)], `--http=${rig.port(7)}`);
    assert.match(unit.stdout, /^ready /m);
    assert.equal(await typeAt(rig.dial(), 'INCR n'), ':1');
    assert.match(unit.stderr, /gateway-http.*port is in use/);
    other.close();
    await until(
      () => fetchWhole(`http://${rig.address(7)}/health/live`).catch(() => false),
      () => 'the HTTP port',
    );
  });

  it('warns at a reload if the next start would fail', async (t) => {
    const rig = await GatewayRig.create(t);
    const file = join(rig.folder, 'gateway.json');
    writeFileSync(file, '{}');
    const { unit } = await activate(t, rig, [rig.address(LISTEN)], `--config=${file}`);
    const [, pid] = await until(
      () => /"pid":(\d+)/.exec(unit.stderr),
      () => 'the first log line',
    );
    for (const [settings, line] of [
      [{ 'tls-ca': join(rig.folder, 'missing.pem') }, /settings-unusable.*missing\.pem/],
      [{ listen: `0.0.0.0:${rig.port(7)}` }, /settings-unusable.*not loopback/],
      [{ 'max-clients': 50 }, /restart-needed.*max-clients/],
    ] as const) {
      const before = unit.stderr.length;
      writeFileSync(file, JSON.stringify(settings));
      process.kill(Number(pid), 'SIGHUP');
      await until(
        () => /settings-unusable.*\n|restart-needed.*\n/.test(unit.stderr.slice(before)),
        () => 'the reload',
      );
      assert.match(unit.stderr.slice(before), line);
    }
  });

  it('checks their addresses as it checks --listen', async (t) => {
    const rig = await GatewayRig.create(t);
    const { node } = rig.certificates('tls');
    const tls = [`--listen-cert=${node.cert}`, `--listen-key=${node.key}`];
    const { unit } = await activate(t, rig, [join(rig.folder, 'gateway.sock')], ...tls);
    assert.match(unit.stdout, /^exit 2$/m);
    assert.match(unit.stderr, /a Unix socket has no TLS/);
  });

  it('ignores the sockets of a different process', async (t) => {
    const rig = await GatewayRig.create(t);
    const env = { LISTEN_PID: String(process.ppid), LISTEN_FDS: '1' };
    const { io } = await rig
      .run([`--connect=${rig.address(1)}`, `--listen=${rig.port(LISTEN)}`], env)
      .listens();
    assert.equal(io.stdout.text, `ready gateway ${rig.address(LISTEN)}\n`);
  });
});
