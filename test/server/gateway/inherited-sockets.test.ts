import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { join } from 'node:path';
import { describe, it, type TestContext } from 'node:test';
import { slow } from '../../amount.ts';
import { DKVS, Program } from '../../real/program.ts';
import { missingFile, missingTool } from '../../tools.ts';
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
