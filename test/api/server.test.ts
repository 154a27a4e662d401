import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { closeSync, mkdtempSync, open, openSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it } from 'node:test';
import { promisify } from 'node:util';
import { inOptionWords } from '../../src/api/embedded/options.ts';
import {
  type EmbeddedNode,
  NodeError,
  type NodeLogLine,
  type NodeOptions,
  startNode,
} from '../../src/api/server.ts';
import { UsageError } from '../../src/client/errors.ts';
import {
  certificateFiles,
  LOCAL_HOSTS,
  writeCertificates,
} from '../../src/nodejs/tls/local-certificates.ts';
import { slow } from '../amount.ts';
import { freePorts } from '../cli/ports.ts';
import { DKVS } from '../real/program.ts';
import { missingTool } from '../tools.ts';

const root = mkdtempSync(join(tmpdir(), 'dkvs-embedded-'));
after(() => rmSync(root, { recursive: true }));

async function alone(directory: string) {
  return { data: join(root, directory), cluster: { n1: `127.0.0.1:${await freePorts(1)}` } };
}

describe('a node in a program', () => {
  it('has options whose type takes each form of cluster, and can be indexed', () => {
    const all: NodeOptions['cluster'][] = [{ n1: 'a:1' }, 'n1=a:1', ['n1=a:1']];
    const addresses: (string | undefined)[] = all.map((cluster) => cluster?.['n1']);
    assert.deepEqual(addresses, ['a:1', undefined, undefined]);
  });

  it('serves, stops, and finds its data again', { skip: slow }, async () => {
    const port = await freePorts(1);
    const options = { data: join(root, 'alone'), cluster: { n1: `127.0.0.1:${port}` } };
    const first = await startNode(options);
    assert.deepEqual([first.name, first.address], ['n1', `127.0.0.1:${port}`]);
    const db = first.connect({ timeout: '60s' });
    await db.set('greeting', 'hello');
    db.close();
    await first.stop();
    await first.stop();
    await using second = await startNode(options);
    await using again = second.connect({ timeout: '60s' });
    assert.equal(await again.get('greeting'), 'hello');
  });

  it('forms a cluster with others, and goes on without one of them', { skip: slow }, async () => {
    const port = await freePorts(3);
    const names = ['n1', 'n2', 'n3'];
    const cluster = Object.fromEntries(names.map((name, i) => [name, `127.0.0.1:${port + i}`]));
    const nodes: EmbeddedNode[] = await Promise.all(
      names.map((name) => startNode({ name, cluster, data: join(root, name), log: () => {} })),
    );
    await using db = nodes[0]!.connect({ timeout: '60s' });
    assert.equal(await db.increment('visits'), 1);
    await nodes[0]!.stop();
    assert.equal(await db.increment('visits'), 2);
    await Promise.all(nodes.map((node) => node.stop()));
  });

  it('is not held up by a full thread pool or a blocked event loop', {
    skip: slow || missingTool('mkfifo'),
  }, async () => {
    await using node = await startNode(await alone('busy'));
    await using db = node.connect({ timeout: '60s' });
    // Each of these holds a thread until the pipe gets a writer.
    const pipe = join(root, 'pipe');
    execFileSync('mkfifo', [pipe]);
    const readers = Array.from({ length: 16 }, () => promisify(open)(pipe, 'r'));
    try {
      await db.set('a', 1);
      execFileSync(DKVS[0], [DKVS[1], 'set', 'a', '2', '--connect', node.address]);
      assert.equal(await db.get('a'), '2');
    } finally {
      const writer = openSync(pipe, 'r+');
      for (const descriptor of [...(await Promise.all(readers)), writer]) closeSync(descriptor);
    }
  });

  it('takes settings from options and from a file, and gives its TLS to its clients', {
    skip: slow,
  }, async () => {
    const directory = join(root, 'tls');
    writeCertificates(directory, { hosts: LOCAL_HOSTS, days: 2 });
    const { authority, node: own } = certificateFiles(directory);
    const config = join(root, 'dkvs.json');
    writeFileSync(config, JSON.stringify({ 'tls-ca': authority.cert, 'allow-flushall': true }));
    const settings = {
      ...{ config, 'tls-cert': own.cert, 'tls-key': own.key, 'tls-client-auth': true },
      ...{ 'allow-flushall': false, http: undefined },
    };
    await using node = await startNode({ ...(await alone('secure')), settings });
    await using db = node.connect({ timeout: '60s' });
    assert.equal(await db.increment('n'), 1);
    await assert.rejects(db.command(['FLUSHALL']), /FLUSHALL/);
  });

  it('leaves signals to the program, and reports its own end', { skip: slow }, async () => {
    const lines: NodeLogLine[] = [];
    await using node = await startNode({
      ...(await alone('killed')),
      log: (line) => lines.push(line),
    });
    const { pid } = lines[0] as NodeLogLine & { pid: number };
    assert.notEqual(pid, process.pid);
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.kill(pid, signal);
    await using db = node.connect({ timeout: '60s' });
    await db.set('a', 1);
    process.kill(pid, 'SIGKILL');
    assert.match((await node.failed).message, /has ended with SIGKILL/);
  });

  it('names options in its messages, but leaves commands as they are', () => {
    assert.equal(
      inOptionWords('Run "dkvs export --data", then use --join, --tls=required and /srv/a--data'),
      'Run "dkvs export --data", then use `join`, `settings.tls = \'required\'` and /srv/a--data',
    );
  });

  it('says why it can not start', { skip: slow }, async () => {
    const data = join(root, 'photos');
    writeFileSync(data, 'not a directory');
    const port = await freePorts(1);
    await assert.rejects(startNode({ data, cluster: { n1: `127.0.0.1:${port}` } }), NodeError);
    await assert.rejects(startNode({ data: '' }), UsageError);
    const settings = { 'max-clients': 0 };
    await assert.rejects(
      startNode({ data, settings }),
      /`settings\['max-clients'\]` must be a whole/,
    );
    await assert.rejects(startNode({ data, settings: { htp: 1 } }), /"htp"\n.*mean `http`/);
    await assert.rejects(startNode({ data, join: ['127.0.0.1:1'] }), /`join` needs `address`/);
    await assert.rejects(
      startNode({ data: join(root, 'open'), cluster: { n1: '192.0.2.1:7001' }, name: 'n1' }),
      (error: Error) => {
        assert.match(
          error.message,
          /dkvs certificates dkvs-secrets --hosts.*settings: {"peer-secret-file"/s,
        );
        assert.doesNotMatch(error.message, /dkvs serve|--insecure/);
        return true;
      },
    );
    const cluster = { n1: '127.0.0.1:1', n2: '127.0.0.1:2' };
    await assert.rejects(startNode({ data, cluster }), /set the name of this node/);
  });
});
