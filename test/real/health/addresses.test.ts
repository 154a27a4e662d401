import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Cluster } from '../cluster.ts';
import { missingHosts, UNSHARE } from '../cut-off/namespaces.ts';
import { reservePorts } from '../ports.ts';
import { PLAIN, type Profile, production } from '../profile.ts';
import { DKVS, DKVS_IN_SHELL, Program, shellWord } from '../program.ts';
import { dkvsStatus } from './reports.ts';

/** @returns what `dkvs status` says about members that listen at other peer ports than the known ones */
async function statusWhenApart(t: TestContext, profile: Profile) {
  const elsewhere = await reservePorts();
  t.after(() => elsewhere.release());
  const flags = (name: string) => {
    const peerPort = elsewhere.first + cluster.id(name);
    return [`--listen=${cluster.address(name)}@${peerPort}`];
  };
  const cluster: Cluster = await Cluster.create({ flags, profile });
  t.after(() => cluster.close());
  await cluster.startAll();
  const { code, err } = await dkvsStatus(cluster);
  assert.equal(code, 5);
  return { cluster, err };
}

test('dkvs status names the peer ports if the members run, but none reaches another', async (t) => {
  const { cluster, err } = await statusWhenApart(t, PLAIN);
  assert.match(
    err,
    new RegExp(`peer ports: n1 \\(${cluster.member('n1').peerPort}\\), n2 .*firewall`),
  );
  assert.doesNotMatch(err, /An election takes/);
});

test('it also blames them if that keeps a new cluster from creating its first user', async (t) => {
  const { err } = await statusWhenApart(t, production());
  assert.match(err, /A new cluster accepts no login.*peer ports in the firewall/);
});

test('a node whose name resolves only to loopback warns, and names --listen', {
  skip: missingHosts(),
}, async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'dkvs-loopback-'));
  t.after(() => rmSync(directory, { recursive: true }));
  // The network and /etc/hosts belong to this script alone.
  const script = `
    ${DKVS_IN_SHELL}
    printf '127.0.1.1 db1\\n10.0.0.2 db2\\n10.0.0.3 db3\\n' > hosts
    mount --bind hosts /etc/hosts && ip link set lo up || exit 1
    ${DKVS.map(shellWord).join(' ')} serve --name db1 --data db1 --insecure --cluster db1=db1:7001,db2=db2:7001,db3=db3:7001 2> log &
    for i in $(seq 120); do grep -q '"code":"loopback-only"' log && break; sleep 0.5; done
    dkvs status --connect db1:7001 --timeout 10s
    kill -9 $!
    cat log`;
  const program = new Program(['unshare', ...UNSHARE, 'sh', '-c', script], { cwd: directory });
  await program.ended();
  assert.match(program.stdout, /"event":"problem".*listens only on loopback.*--listen/);
  assert.match(program.stdout, /^db1 .* loopback only$/m);
  assert.match(program.stderr, /Start it with --listen/);
  assert.doesNotMatch(program.stderr, /Start the (unreachable )?nodes/);
});
