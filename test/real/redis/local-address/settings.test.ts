import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { missingTool } from '../../../tools.ts';
import { Operator } from '../../operator.ts';
import type { Program } from '../../program.ts';
import { STEADY_MS } from '../../timing.ts';

describe('the address of dkvs cluster', { skip: missingTool('redis-cli') }, () => {
  let operator: Operator;
  let port: number;

  beforeEach(async () => {
    operator = await Operator.create();
    port = Number(operator.address(0).split(':')[1]);
  });
  afterEach(() => operator.close());

  async function start(flags: string, variables = ''): Promise<Program> {
    const cluster = operator.type(
      `export DKVS_ELECTION_TIMEOUT=${STEADY_MS}ms ${variables}; dkvs cluster --port ${port} ${flags}`,
    );
    await cluster.prints(/Ctrl-C/);
    return cluster;
  }

  const exampleOf = ({ stdout }: Program) => /redis-cli .*/.exec(stdout)![0];

  it('has the TLS and the users of the nodes, also after a start without a login', async () => {
    const first = await start('--tls');
    assert.ok(first.stdout.includes(` rediss://127.0.0.1:${port + 98}\n`), first.stdout);
    assert.equal(await operator.run(exampleOf(first)), 'OK\n');
    assert.doesNotMatch(await operator.run(`redis-cli -p ${port + 98} get greeting`), /hello/);
    const cli = exampleOf(first).replace(' set greeting hello', '');
    assert.match(await operator.run(`${cli} -p ${port + 1} get greeting`), /^MOVED /);
    assert.equal(await operator.run(`${cli} acl setuser default '>secret'`), 'OK\n');
    assert.equal(await first.end('SIGINT'), 0);
    await start('--tls');
    assert.equal(await operator.run(`REDISCLI_AUTH=secret ${cli} get greeting`), 'hello\n');
    assert.match(await operator.run(`${cli} get greeting`), /^NOAUTH /);
  });

  it('needs a client certificate if the nodes inherit that setting', async () => {
    const example = exampleOf(await start('--nodes 1 --tls', 'DKVS_TLS_CLIENT_AUTH=1'));
    assert.doesNotMatch(await operator.run(example), /^OK/);
    const identity = '--cert dkvs-data/tls/client.pem --key dkvs-data/tls/client-key.pem';
    assert.equal(await operator.run(example.replace('--tls', `--tls ${identity}`)), 'OK\n');
  });

  it('can be set, and turned off', async () => {
    const first = await start(`--nodes 1 --gateway-port ${port + 5}`);
    assert.equal(await operator.run(`redis-cli -p ${port + 5} incr n`), '1\n');
    await first.end('SIGINT');
    const second = await start('--gateway-port off');
    assert.doesNotMatch(second.output, /redis:|standalone/);
    assert.match(await operator.run(`redis-cli -p ${port + 98} ping`), /refused/);
  });

  it('is left out with a warning if its default port is in use, and a chosen port is refused', async (t) => {
    const other = createServer().listen(port + 98, '127.0.0.1');
    t.after(() => other.close());
    await once(other, 'listening');
    for (const chosen of [port, port + 98]) {
      const refused = operator.type(`dkvs cluster --port ${port} --gateway-port ${chosen}`);
      assert.equal(await refused.ended(), 1);
      assert.match(refused.stderr, /port \d+ is already in use\n.*--gateway-port/);
    }
    const cluster = await start('--nodes 1');
    assert.match(cluster.stderr, /port \d+ is already in use, so the cluster runs without/);
    assert.doesNotMatch(cluster.stdout, /redis:/);
    assert.equal(await operator.run(exampleOf(cluster)), 'OK\n');
    assert.equal(await cluster.end('SIGINT'), 0);
  });
});
