import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { describe, it } from 'node:test';
import type { CliCommand } from '../../src/cli/command.ts';
import { commandTable, tableOf } from '../../src/cli/commands.ts';
import { main } from '../../src/cli/main.ts';
import { slow } from '../amount.ts';
import { FakeIo } from './fake-io.ts';
import { runDkvs } from './run-dkvs.ts';

const commands = await commandTable.all();
/** The cluster of `npm start` may be running in the default folder. */
const CLUSTER = ['cluster', '--data', 'no-such-folder'];

describe('help', () => {
  it('lists every command with help, --help and -h', async () => {
    const { code, out } = await runDkvs(['help']);
    assert.equal(code, 0);
    const data = (await runDkvs(['help', 'data'])).out;
    for (const { name, summary } of commands) {
      assert.match(out, new RegExp(` ${name}\\s`));
      const row = (line: string) => line.startsWith(`  ${name} `) && line.endsWith(summary);
      assert.ok(`${out}${data}`.split('\n').some(row), name);
    }
    assert.ok(out.split('\n').length <= 80, 'the data commands are grouped');
    assert.match(out, /^ {2}hashes +hdel hexists /m);
    for (const word of ['--help', '-h']) assert.equal((await runDkvs([word])).out, out);
  });

  it('for a command shows its usage, an example and its flags', { skip: slow }, async () => {
    for (const { name, options } of commands) {
      const { code, out } = await runDkvs([name, '--help']);
      assert.equal(code, 0);
      assert.match(out, new RegExp(`usage: dkvs ${name}`));
      assert.match(out, new RegExp(`Examples\n {2}dkvs ${name}`));
      for (const option of options) assert.ok(out.includes(`--${option.name}`), option.name);
      assert.equal((await runDkvs(['help', name])).out, out);
    }
  });

  it('fits into 100 columns, and the flags into 80', async () => {
    for (const { name } of commands) {
      const [text, flags] = (await runDkvs(['help', name])).out.split('\nFlags\n');
      for (const line of text!.split('\n')) assert.ok(line.length <= 100, line);
      for (const line of flags!.split('\n')) assert.ok(line.length <= 80, line);
    }
  });

  it('of monitor says which reads are log entries', async () => {
    assert.match((await runDkvs(['help', 'monitor'])).out, /reads of level log/);
  });

  it('--version prints the version of the package', async () => {
    assert.match(
      (await runDkvs(['--version'])).out,
      /^dkvs \d+\.\d+\.\d+( \(build [0-9a-f]{12}\))?\n$/,
    );
  });
});

describe('flags before the command', () => {
  it('mean what they mean after it, even if a value is the name of a command', {
    skip: slow,
  }, async () => {
    const calls: string[] = [];
    const table = tableOf(
      commands.map((command) => ({
        ...command,
        async run({ settings, positionals }) {
          const typed = command.options.filter(({ name }) => settings.isTyped(name));
          const flags = typed.map(({ name }) => `${name}=${settings.text(name)}`);
          calls.push([command.name, ...flags, ...positionals].join(' '));
          return 0;
        },
      })),
    );
    for (const { name, options } of commands.filter(
      ({ group, name }) => group !== 'data' || ['get', 'prompt'].includes(name),
    )) {
      for (const option of options) {
        const hasValue = option.kind === 'text';
        for (const value of hasValue ? ['7d', 'demo', 'import'] : ['true']) {
          const flag = hasValue ? [`--${option.name}`, value] : [`--${option.name}`];
          // These two could also be read as `demo --keep backup` and `import --skip history`.
          if (['--keep demo', '--skip import'].includes(flag.join(' '))) continue;
          await main([...flag, name, 'status'], new FakeIo(), table);
          assert.deepEqual(calls.splice(0), [`${name} ${option.name}=${value} status`]);
        }
      }
    }
  });

  it('load no other command, unless one of them is unknown', async () => {
    const quiet = tableOf(commands.map((command) => ({ ...command, run: async () => 0 })));
    const loadsAll = async (...argv: string[]): Promise<boolean> => {
      let isLoaded = false;
      const all = () => {
        isLoaded = true;
        return quiet.all();
      };
      await main(argv, new FakeIo(), { ...quiet, all });
      return isLoaded;
    };
    assert.equal(await loadsAll('--connect', 'db:7001', '--json', 'get', 'status'), false);
    assert.equal(await loadsAll('--user', 'import', 'status'), false);
    assert.equal(await loadsAll('--connect', 'db:7001'), false);
    assert.equal(await loadsAll('--conect', 'db:7001', 'get', 'a'), true);
  });

  it('leave help and the version within reach', async () => {
    for (const argv of [['help'], ['help', 'serve'], ['version'], ['--version'], ['-h']])
      assert.deepEqual(await runDkvs(['--raw', '--timeout', '1s', ...argv]), await runDkvs(argv));
    assert.deepEqual(await runDkvs(['--help', 'backup']), await runDkvs(['backup', '--help']));
  });
});

describe('-h without a host', () => {
  const lines = [
    '-h',
    '-h backup',
    'backup -h',
    'backup file -h --json',
    'member -h add',
    'get -h -- k',
  ];
  for (const line of [...lines, 'backup -h localhost --help']) {
    it(`prints help and exits with 0: dkvs ${line}`, async () => {
      const { code, out, err } = await runDkvs([...line.split(' ')]);
      assert.deepEqual([code, err], [0, '']);
      assert.match(out, /usage/i);
    });
  }
});

describe('a usage error', () => {
  const cases: [string[], RegExp][] = [
    [['gte', 'k'], /unknown command "gte"\n {2}did you mean `get`\?/],
    [['stauts'], /did you mean `status`\?/],
    [['cluser'], /did you mean `cluster`\?/],
    [['fcall', 'f', '0'], /unknown command "fcall"\n {2}DKVS has no functions; use scripts/],
    [['vadd', 'v'], /unknown command "vadd"\n {2}DKVS doesn't support VADD of Redis\n/],
    [['delete', 'k'], /did you mean `del`\?/],
    [['select', '0'], /unknown command "select"\n {2}it belongs to a connection: .* \| dkvs/],
    [['zzzzzz'], /unknown command "zzzzzz"\n {2}`dkvs --help` lists the commands/],
    [['get', 'k', '--timout', '1s'], /unknown flag --timout\n {2}did you mean `--timeout`\?/],
    [['get', 'k', '--zzzzzzzz'], /to pass it as data, put `--` before it/],
    [['serve', '--requirepass', 'x'], /dkvs acl setuser default on resetpass/],
    [['--requirepass', 'x'], /dkvs acl setuser default on resetpass/],
    [['serve', '--masterauth', 'x'], /--peer-secret-file/],
    [['serve', '--maxmemory', '1gb'], /whole cluster.*: dkvs config set maxmemory VALUE/],
    [['serve', '--zzzzzzzz'], /--help lists the flags/],
    [['get', 'k', '--timeout'], /--timeout needs a value: TIME/],
    [['get', 'k', '--json=yes'], /--json takes no value/],
    [['get', 'k', '--timeout', 'soon'], /--timeout must be a time of at least 1 ms.*"soon"/],
    [['get'], /too few arguments\n {2}usage: dkvs get key/],
    [['get', 'a', 'b'], /too many arguments/],
    [['get', 'k', '--connect', 'localhost'], /not a node's host:port: "localhost"/],
    [[...CLUSTER, '--nodes', '4'], /a cluster of 4 tolerates no more.*\n {2}choose 1, 3, 5, 7/],
    [[...CLUSTER, '--nodes', 'three'], /--nodes must be a whole number from 1 to 7/],
    [[...CLUSTER, '--port', '60000'], /above 65535\n {2}choose a port up to 55533/],
    [['cluster', 'now'], /has no action "now"/],
    [[...CLUSTER, '--value-bytes-max', '65mb'], /must be a size from 1 byte to 64mb/],
    [['-n', '1', 'get', 'k'], /with --database\n/],
    [['-a', 'secret', 'get', 'k'], /^(?!.*secret).*DKVS_PASSWORD/s],
    [['gateway', '--port', '6380'], /write --listen 127.0.0.1:6380;/],
    [['gateway', '-p', '6380'], /write --listen 127.0.0.1:6380;/],
    [['gateway', '--host', '::1'], /write --listen \[::1\]:6379;/],
    [['gateway', '-h', 'localhost'], /write --listen localhost:6379;/],
    [['-p', '7002'], /write --connect 127.0.0.1:7002\n/],
    [['-h', '::1', '-p', '7002', 'ping'], /write --connect \[::1\]:7002\n/],
    [['backup', 'file', '-h', 'localhost'], /-h asks for help.*\n.* --connect localhost:7001\n/],
    [['backup', '-h', 'localhost', '-p', '7002', 'file'], /write --connect localhost:7002\n/],
    [['backup', 'file', '-h', 'localhost:7002'], /write --connect localhost:7002\n/],
    [['backup', 'file', '-h', ''], /write --connect HOST:PORT\n/],
    [['-h', 'localhost'], /write --connect localhost:7001\n/],
    [['-h', '::1', 'get', 'k'], /write --connect \[::1\]:7001\n/],
    [['--timeout', '1s', '-h', 'localhost', 'ping'], /write --connect localhost:7001\n/],
    [['set', 'k', 'v', '-h', 'localhost'], /write --connect localhost:7001\n/],
    [['del', 'k', '-h', 'localhost'], /--connect/],
    [['serve', '-h', 'localhost'], /takes no host\n {2}--help lists the flags/],
    [
      ['set', 'k', 'v', '--ttl', '10s'],
      /--ttl\n.*as data.*\n {2}usage: dkvs set key value .*EX seconds/,
    ],
    [['--port', '7002', 'get', 'k'], /unknown flag --port\n.* --connect 127.0.0.1:7002\n/],
    [['get', 'k', '-p', '7002'], /write --connect 127.0.0.1:7002\n/],
    [['status', '--host=localhost'], /write --connect localhost:7001\n/],
    [['-u', 'redis://:pw@localhost'], /pass the URL with --connect\n/],
    [['get', '--', '-p', '7002'], /usage: dkvs get key/],
    [['--timout', '1s', 'get', 'k'], /unknown flag --timout\n {2}did you mean `--timeout`\?/],
    [['--timout', '1s'], /unknown flag --timout\n {2}did you mean `--timeout`\?/],
    [['--scan', '--pattern', 'g*'], /unknown flag --scan\n.*`dkvs keys PATTERN`/],
    [['--rdb', 'dump.rdb'], /unknown flag --rdb\n.*`dkvs backup FILE`/],
    [['--eval=a.lua'], /unknown flag --eval\n.*`dkvs eval /],
    [['--timeout', '--soon'], /--timeout must be a time.*"--soon"/],
    [['--pipe'], /unknown flag --pipe\n.*one command per line/],
    [['bgsave'], /unknown command "bgsave"\n.*`dkvs backup FILE`/],
    [['--jsn', 'get', 'k'], /unknown flag --jsn\n/],
    [['--keep', '7d', 'bakup'], /unknown command "bakup"/],
    [['--keep', '7d', 'get', 'k'], /unknown flag --keep\n/],
    [['--tls', 'optional', 'get', 'k'], /unknown command "optional"/],
    [['--jsn'], /unknown flag --jsn\n {2}did you mean `--json`\?/],
    [['get', 'k', '--json', '--csv'], /--json and --csv can.t be combined/],
    [['status', '--watch=soon'], /--watch must be a time from 0.1 to 3600 seconds.*"soon"/],
    [['completion', 'bsh'], /name one shell\n {2}did you mean `bash`\?/],
  ];
  for (const [argv, expected] of cases) {
    it(`exits with 2 and a hint: dkvs ${argv.join(' ')}`, async () => {
      const { code, out, err } = await runDkvs(argv);
      assert.equal(code, 2);
      assert.equal(out, '');
      if (!argv.includes('--json')) assert.match(err, expected);
    });
  }

  it('is a JSON object with --json', async () => {
    const { err } = await runDkvs(['get', '--json']);
    const hint = 'usage: dkvs get key';
    assert.deepEqual(JSON.parse(err), {
      error: { exitCode: 2, message: 'too few arguments', hint },
    });
  });
});

describe('the modules that are loaded', () => {
  /** All static imports of a compiled module, direct and indirect. */
  function loadedWith(start: URL, seen: Set<string> = new Set()): ReadonlySet<string> {
    if (seen.has(start.href)) return seen;
    seen.add(start.href);
    const code = readFileSync(start, 'utf8');
    for (const [, target] of code.matchAll(/^(?:import|export)\b[^'"]*['"](\.[^'"]+)['"]/gm)) {
      loadedWith(new URL(target!, start), seen);
    }
    return seen;
  }

  it('for a data command belong to the client, not the server', () => {
    const seen = new Set<string>();
    for (const module of ['main.js', 'commands/data.js']) {
      loadedWith(new URL(`../../src/cli/${module}`, import.meta.url), seen);
    }
    const files = [...seen];
    assert.ok(
      files.some((file) => file.endsWith('/client/client.js')),
      files.join('\n'),
    );
    const server =
      /\/src\/(raft|storage|replica|sim)\/|supervisor|cli\/commands\/(?!data)|readline/;
    assert.deepEqual(
      files.filter((file) => server.test(file)),
      [],
    );
  });
});

describe('running a command', () => {
  it('does not load the others', async () => {
    const table = { find: commandTable.find, all: () => assert.fail('all were loaded') };
    const io = new FakeIo();
    io.env['DKVS_CONNECT'] = '127.0.0.1:1';
    io.env['DKVS_TIMEOUT'] = '1ms';
    assert.equal(await main(['get', 'k'], io, table), 5);
  });
});

describe('a bug', () => {
  it('exits with 1 and prints the stack', async () => {
    const broken: CliCommand = {
      ...commands[0]!,
      name: 'broken',
      run: () => Promise.reject(new TypeError('oh')),
    };
    const io = new FakeIo();
    assert.equal(await main(['broken'], io, tableOf([broken])), 1);
    assert.match(io.stderr.text, /TypeError: oh\n +at /);
  });
});
