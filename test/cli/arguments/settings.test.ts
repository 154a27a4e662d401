import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it } from 'node:test';
import { parseArguments } from '../../../src/cli/arguments/arguments.ts';
import { nodesOf } from '../../../src/cli/connect.ts';
import { isLoopback } from '../../../src/client/address.ts';
import { msOf } from '../../../src/client/duration.ts';
import { CliError } from '../../../src/nodejs/exit.ts';
import type { OptionSpec } from '../../../src/nodejs/settings/options.ts';
import { resolveSettings } from '../../../src/nodejs/settings/settings.ts';
import { didYouMean, editDistance } from '../../../src/nodejs/settings/suggest.ts';
import { parseEndpoint, parseMembers } from '../../../src/server/settings/member-addresses.ts';

const option = (name: string, kind: OptionSpec['kind'], fallback?: string): OptionSpec => ({
  name,
  kind,
  placeholder: 'X',
  summary: name,
  ...(fallback === undefined ? {} : { fallback }),
});

const specs = [
  option('data', 'text', './here'),
  option('nodes', 'text', '3'),
  option('timeout', 'text', '2s'),
  option('cluster', 'text'),
  option('insecure', 'flag'),
  { ...option('from', 'text'), repeats: true },
  { ...option('only', 'text'), flagOnly: true },
  option('config', 'text'),
];

const directory = mkdtempSync(join(tmpdir(), 'dkvs-settings-'));
after(() => rmSync(directory, { recursive: true }));

function config(content: string): string {
  const file = join(directory, 'dkvs.json');
  writeFileSync(file, content);
  return file;
}

function resolve(argv: string[], env: Record<string, string> = {}) {
  const { flags } = parseArguments(argv, specs);
  return resolveSettings(specs, specs, flags, env);
}

/** The message of a CliError, with its hint. */
function errorOf(run: () => unknown): string {
  try {
    run();
  } catch (error) {
    assert.ok(error instanceof CliError, String(error));
    assert.equal(error.exitCode, 2);
    return `${error.message} | ${error.hint}`;
  }
  return assert.fail('no error');
}

describe('a setting', () => {
  it('comes from the flag, the environment, the file or the default, in this order', () => {
    const file = config('{"data": "file"}');
    const all = { DKVS_DATA: 'env' };
    assert.equal(resolve(['--data', 'flag', '--config', file], all).text('data'), 'flag');
    assert.equal(resolve(['--config', file], all).text('data'), 'env');
    assert.equal(resolve(['--config', file]).text('data'), 'file');
    assert.equal(resolve([], { DKVS_CONFIG: file }).text('data'), 'file');
    assert.equal(resolve([]).text('data'), './here');
    assert.match(
      errorOf(() => resolve([]).text('cluster')),
      /--cluster is missing/,
    );
  });

  it('can be text, a number, true or a list in a file', () => {
    const file = config('{"nodes": 5, "insecure": true, "cluster": ["n1=a:1", "n2=b:1"]}');
    const settings = resolve(['--config', file]);
    assert.equal(settings.count('nodes', 1, 7), 5);
    assert.equal(settings.flag('insecure'), true);
    assert.equal(settings.text('cluster'), 'n1=a:1,n2=b:1');
  });

  it('has all its values if it can be repeated, and otherwise the last', () => {
    const from = (argv: string[], env = {}) => resolve(argv, env).texts('from');
    assert.deepEqual(from(['--from', 'a,b', '--from=c'], { DKVS_FROM: 'env' }), ['a,b', 'c']);
    assert.deepEqual(from([], { DKVS_FROM: 'a,b' }), ['a', 'b']);
    assert.deepEqual(from(['--config', config('{"from": ["a,b", "c"]}')]), ['a,b', 'c']);
    assert.deepEqual(from(['--config', config('{"from": "a,b"}')]), ['a,b']);
    assert.deepEqual(from([]), []);
    assert.equal(resolve(['--from', 'a', '--from', 'b']).text('from'), 'b');
    assert.equal(resolve(['--data', 'a', '--data', 'b']).text('data'), 'b');
    assert.deepEqual(resolve(['--data', 'a', '--data', 'b']).texts('data'), ['b']);
  });

  it('can be limited to the command line', () => {
    const file = config('{"only": "file"}');
    assert.equal(resolve(['--config', file], { DKVS_ONLY: 'env' }).has('only'), false);
    assert.equal(resolve(['--only', 'flag'], { DKVS_ONLY: 'env' }).text('only'), 'flag');
  });

  it('is rejected if it is unknown, with the most similar name', () => {
    const typo = config('{"nodse": 3}');
    assert.match(
      errorOf(() => resolve(['--config', typo])),
      /unknown setting "nodse".*`nodes`/,
    );
    assert.match(
      errorOf(() => resolve([], { DKVS_DAAT: 'x' })),
      /DKVS_DAAT.*`DKVS_DATA`/,
    );
    assert.equal(resolve([], { DKVS_SERVICE_HOST: '10.0.0.1' }).text('data'), './here');
  });

  it('is rejected if it is malformed, with its source', () => {
    assert.match(
      errorOf(() => resolve(['--config', config('[1]')])),
      /one JSON object/,
    );
    assert.match(
      errorOf(() => resolve(['--config', config('{')])),
      /can't read the configuration/,
    );
    assert.match(
      errorOf(() => resolve(['--config', '/nonexistent'])),
      /ENOENT/,
    );
    assert.match(
      errorOf(() => resolve(['--config', config('{"data": {}}')])),
      /must be text/,
    );
    const count = (text: string) =>
      errorOf(() => resolve([], { DKVS_NODES: text }).count('nodes', 1, 7));
    for (const text of ['0', '8', '-1', '1e0', '0x1', ' 1', '']) {
      assert.match(count(text), /^DKVS_NODES must be a whole number from 1 to 7/);
    }
  });

  it('can be a time with the units of the client library', () => {
    const ms = (text: string) => resolve(['--timeout', text]).duration('timeout', 1);
    assert.deepEqual(['500', '500ms', '2s', '1.5s'].map(ms), [500, 500, 2000, 1500]);
    assert.deepEqual(['2m', '1h', '1h30m', '1d'].map(ms), [120e3, 3600e3, 5400e3, 86_400e3]);
    for (const text of ['7', '1.005s', '5m', '10 minutes']) assert.equal(ms(text), msOf(text, ''));
    const every = (text: string) => resolve(['--timeout', text]).every('timeout', 1);
    assert.deepEqual(['5', '0.5', '500ms', '1m'].map(every), [5000, 500, 500, 60_000]);
    assert.match(
      errorOf(() => ms('2d')),
      /at most a day/,
    );
    for (const text of ['0', '6M', '1h30', '5x', '', '-1', '1e3', 's', '99999999s'])
      errorOf(() => ms(text));
  });
});

describe('the environment', () => {
  const port = 'tcp://10.0.0.1:7001';
  /** Variables that Kubernetes sets for a service, and Docker for a linked container. */
  const serviceVariables = (service: string): Record<string, string> => ({
    [`${service}_SERVICE_HOST`]: '10.0.0.1',
    [`${service}_SERVICE_PORT`]: '7001',
    [`${service}_SERVICE_PORT_CLIENTS`]: '7001',
    [`${service}_PORT`]: port,
    [`${service}_PORT_7001_TCP`]: port,
    [`${service}_PORT_7001_TCP_PROTO`]: 'tcp',
    [`${service}_PORT_7001_TCP_PORT`]: '7001',
    [`${service}_PORT_7001_TCP_ADDR`]: '10.0.0.1',
    [`${service}_NAME`]: '/web/dkvs',
  });

  it('can contain variables of an orchestrator for a service of any name', () => {
    const all = [...specs, option('port', 'text', '7001'), option('name', 'text', 'n1')];
    for (const service of ['', '_0', '_DATA', '_NODES', '_P', '_CLUSTER', '_CONFIG', '_SERVICE']) {
      const env = serviceVariables(`DKVS${service}`);
      const settings = resolveSettings(all, all, new Map(), env);
      assert.equal(settings.count('port', 1, 65_535), 7001, service);
      assert.equal(settings.text('name'), 'n1');
    }
    assert.equal(resolveSettings(all, all, new Map(), { DKVS_PORT: '8001' }).text('port'), '8001');
  });

  it('is checked for misspelled settings, and names unlike any setting are ignored', () => {
    for (const slip of ['DKVS_CLSUTER', 'DKVS_DAAT', 'DKVS_NODE', 'DKVS_TIMOUT']) {
      assert.match(
        errorOf(() => resolve([], { ...serviceVariables('DKVS'), [slip]: 'x' })),
        new RegExp(`unknown setting ${slip} .*did you mean`),
      );
    }
    for (const other of ['DKVS_HOST', 'DKVS_URL', 'DKVS_IMAGE', 'DKVS_SIM_SEEDS']) {
      assert.equal(resolve([], { [other]: 'x' }).text('data'), './here');
    }
  });

  it('can have quotes around a value, which `docker --env-file` keeps', () => {
    const data = (text: string) => resolve([], { DKVS_DATA: text }).text('data');
    assert.equal(data('"/var/lib/dkvs"'), '/var/lib/dkvs');
    assert.equal(data("'/var/lib/dkvs'\r"), '/var/lib/dkvs');
    assert.equal(data('""'), '');
    assert.equal(resolve(['--data="/var/lib/dkvs"']).text('data'), '/var/lib/dkvs');
    for (const text of ['"', `"a'`, 'a"b"', ' a ']) assert.equal(data(text), text);
    // An earlier version may have created this directory.
    const existing = join(directory, '"old"');
    mkdirSync(existing);
    const before = process.cwd();
    process.chdir(directory);
    assert.equal(data('"old"'), '"old"');
    process.chdir(before);
  });
});

describe('a command line', () => {
  it('can have flags anywhere, and data that looks like numbers or flags', () => {
    const parsed = parseArguments(['a', '--data=x=y', '-5', '--', '--insecure', '-h'], specs);
    assert.deepEqual(parsed.positionals, ['a', '-5', '--insecure', '-h']);
    assert.deepEqual([...parsed.flags], [['data', ['x=y']]]);
  });
});

describe('members', () => {
  it('are name=host:port, with a peer port that is given or 10000 higher', () => {
    assert.deepEqual(parseMembers('n1=127.0.0.1:7001,b.c-d_1=[::1]:70@99'), [
      { name: 'n1', host: '127.0.0.1', port: 7001, peerPort: 17_001 },
      { name: 'b.c-d_1', host: '::1', port: 70, peerPort: 99 },
    ]);
  });

  it('can be on separate lines, with spaces and a final comma', () => {
    const members = parseMembers('n1=a:1,n2=b:1,n3=c:1');
    for (const text of [' n1=a:1, n2=b:1 ,n3=c:1,', 'n1=a:1,\n  n2=b:1,\r\n  n3=c:1\n']) {
      assert.deepEqual(parseMembers(text), members);
    }
    const connect = option('connect', 'text');
    const flags = new Map([['connect', ['a:1, b:1,\nc:1,']]]);
    assert.deepEqual(nodesOf(resolveSettings([connect], [connect], flags, {})), [
      'a:1',
      'b:1',
      'c:1',
    ]);
  });

  const refused: [string, RegExp][] = [
    ['', /"" is not a member.*members look like/],
    ['127.0.0.1:7001', /is not a member/],
    ['n1=', /is not host:port/],
    ['n1=h', /is not host:port/],
    ['n1=h:0', /is not host:port/],
    ['n1=h:65536', /is not host:port/],
    ['n1=h:7e3', /is not host:port/],
    ['n1=::1:7001', /is not host:port.*in brackets: \[::1\]:7001/],
    ['n 1=h:1', /is not a valid member name/],
    [`${'n'.repeat(65)}=h:1`, /is not a valid member name/],
    ['n1=h:60000', /70000 .*above 65535.*add a peer port: h:60000@PEERPORT/],
    ['n1=h:1@0', /"0" is not a valid peer port/],
    ['n1=h:1@1e4', /"1e4" is not a valid peer port/],
    ['n1=h:7001@7001', /can't share a port/],
    ['n1=a:1,n1=b:1', /two members are named n1/],
    ['n1=a:1,n2=a:1', /n1 and n2 would share a:1/],
    ['n1=a:1,n2=a:10001', /n1 and n2 would share a:10001/],
    ['1,2,3,4,5,6,7,8'.replace(/\d/g, 'n$&=h$&:1'), /8 members/],
  ];
  for (const [text, expected] of refused) {
    it(`are rejected: ${JSON.stringify(text)}`, () => {
      assert.match(
        errorOf(() => parseMembers(text)),
        expected,
      );
    });
  }

  it('can listen at an endpoint of the same form', () => {
    assert.deepEqual(parseEndpoint('0.0.0.0:1@2'), { host: '0.0.0.0', port: 1, peerPort: 2 });
  });

  it('are on loopback if only this machine can reach them', () => {
    for (const host of ['127.0.0.1', '127.9.9.9', '::1', 'localhost']) assert.ok(isLoopback(host));
    for (const host of ['0.0.0.0', '::', '10.0.0.1', '127.evil.org', 'localhost.evil.org']) {
      assert.ok(!isLoopback(host), host);
    }
  });
});

describe('a suggestion', () => {
  it('is based on the number of edits and swaps', () => {
    const pairs: [string, string, number][] = [
      ['', '', 0],
      ['get', 'get', 0],
      ['gte', 'get', 1],
      ['gt', 'get', 1],
      ['stauts', 'status', 1],
      ['kitten', 'sitting', 3],
    ];
    for (const [a, b, distance] of pairs) {
      assert.equal(editDistance(a, b), distance);
      assert.equal(editDistance(b, a), distance);
    }
  });

  it('is made only for a similar word', () => {
    assert.equal(didYouMean('statsu', ['set', 'status']), 'did you mean `status`?');
    assert.equal(didYouMean('xyzzy', ['set', 'status']), '');
  });
});
