import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { after, before, describe, it } from 'node:test';
import { parseArguments } from '../../../src/cli/arguments/arguments.ts';
import { type CliCommand, parsedSyntax } from '../../../src/cli/command.ts';
import { commandTable, tableOf } from '../../../src/cli/commands.ts';
import { main } from '../../../src/cli/main.ts';
import { CliError } from '../../../src/nodejs/exit.ts';
import { commonOptions } from '../../../src/nodejs/settings/settings.ts';
import { slow } from '../../amount.ts';
import { fc } from '../../properties.ts';
import { DKVS_IN_SHELL } from '../../real/program.ts';
import { missingFile, missingTool } from '../../tools.ts';
import { FakeIo } from '../fake-io.ts';
import { FakeServer, keyspace } from '../fake-server.ts';

/** How a command line is parsed: flags without dashes, a bar, and the other arguments. */
async function read(line: string): Promise<string> {
  const [name = '', ...argv] = line.split(' ');
  const command = (await commandTable.find(name))!;
  try {
    const specs = [...command.options, ...commonOptions];
    const { flags, positionals } = parseArguments(argv, specs, parsedSyntax(command));
    const named = [...flags].map(([flag, values]) =>
      values[0] === 'true' ? flag : `${flag}=${values}`,
    );
    return [...named, '|', ...positionals].join(' ');
  } catch (error) {
    assert.ok(error instanceof CliError);
    return `error: ${error.message}`;
  }
}

describe('a word that looks like a flag', () => {
  const cases: readonly [string, string][] = [
    // Data, because the command would otherwise lack an argument.
    ['set flag -h', '| flag -h'],
    ['set k --help', '| k --help'],
    ['set k --json', '| k --json'],
    ['set k --json --csv', 'csv | k --json'],
    ['set --json k --raw', 'json | k --raw'],
    ['set k --connect', '| k --connect'],
    ['set k --unheard-of', '| k --unheard-of'],
    ['set k --a=b', '| k --a=b'],
    ['set k -h NX', '| k -h NX'],
    ['set k v IFEQ --json', '| k v IFEQ --json'],
    ['mset a 1 b --json', '| a 1 b --json'],
    ['mset a --json b 2', '| a --json b 2'],
    ['setrange k 0 --help --json', 'json | k 0 --help'],
    ['get -- --x', '| --x'],
    ['set -- -h --help', '| -h --help'],
    ['set k -- --stdin', '| k --stdin'],
    // Flags everywhere else.
    ['echo -h', 'help |'],
    ['get --help', 'help |'],
    ['get k --help', 'help | k'],
    ['set k v -h', 'help | k v'],
    ['del a b --help', 'help | a b'],
    ['getrange k --help', 'help | k'],
    ['set --stdin --json', 'stdin json |'],
    ['get k --json', 'json | k'],
    ['set k --json v', 'json | k v'],
    ['set k v NX --json', 'json | k v NX'],
    ['set --timeout 1s k v', 'timeout=1s | k v'],
    ['set k --timeout 1s v', 'timeout=1s | k v'],
    ['set k v --timeout=1s', 'timeout=1s | k v'],
    ['set k --stdin', 'stdin | k'],
    ['set k --stdin --json', 'stdin json | k'],
    ['set --stdin k NX', 'stdin | k NX'],
    ['mget a b --json', 'json | a b'],
    ['incrby stock -5', '| stock -5'],
    ['get --json', 'json |'],
    ['status --json -h', 'json help |'],
    // Rejected if it may be a typing error, or is ambiguous.
    ['set k --stdn', 'error: unknown flag --stdn'],
    ['set k v --unheard-of', 'error: unknown flag --unheard-of'],
    ['del a -h', 'error: -h can mean help or data here'],
    ['set k --timeout 1s', 'timeout=1s | k'],
    ['rpush k a --json b', 'error: --json can mean a flag or data here'],
    ['sadd k --raw a', 'error: --raw can mean a flag or data here'],
    ['del a --timeout 1s b', 'error: --timeout can mean a flag or data here'],
    ['hset k a --json b --raw', 'error: --json can mean a flag or data here'],
    ['set k --json NX', 'error: --json can mean a flag or data here'],
    ['rpush --json k a b --timeout 1s', 'json timeout=1s | k a b'],
    ['rpush k --json -- a --json b', 'json | k a --json b'],
    ['pubsub numsub a --json b', 'error: --json can mean a flag or data here'],
    ['explain rpush k a --json b', 'error: --json can mean a flag or data here'],
    ['explain rpush --json k a b', 'json | rpush k a b'],
    ['config get --json maxmemory', 'json | get maxmemory'],
  ];
  for (const [line, expected] of cases) {
    it(`dkvs ${line}`, async () => assert.equal(await read(line), expected));
  }

  it('is always data after --', async () => {
    await fc.assert(
      fc.property(fc.array(fc.string()), (data) => {
        const { flags, positionals } = parseArguments(['--', ...data], commonOptions, 'key value');
        assert.deepEqual([flags.size, positionals], [0, data]);
      }),
    );
  });
});

describe('an argument that is not valid UTF-8', () => {
  let server: FakeServer;
  before(async () => {
    server = await FakeServer.listen(keyspace());
  });
  after(() => server.close());

  /** Runs a line of bash in which `dkvs` is this build. */
  const bash = (line: string, env: Record<string, string> = {}) => {
    return new Promise<{ code: number; out: string; err: string }>((resolve) => {
      const script = `export NODE_NO_WARNINGS=1; ${DKVS_IN_SHELL}; ${line}`;
      const { npm_command: _, ...own } = process.env;
      const options = { env: { ...own, DKVS_CONNECT: server.address, ...env } };
      execFile('bash', ['-c', script], options, (error, out, err) => {
        resolve({ code: Number(error?.code ?? 0), out, err });
      });
    });
  };
  const skip = missingFile('/proc/self') || missingTool('bash');

  it('reaches a command unchanged', async () => {
    const command: CliCommand = {
      ...(await commandTable.find('echo'))!,
      takesBytes: true,
      run: async ({ words }, io) => {
        io.stdout.write(words.map((word) => Buffer.from(word as string).toString('hex')).join(' '));
        return 0;
      },
    };
    const io = new FakeIo();
    assert.equal(await main(['echo', 'ä', Buffer.of(0xe9)], io, tableOf([command])), 0);
    assert.equal(io.stdout.text, 'c3a4 e9');
  });

  it('is stored and printed unchanged', { skip: slow || skip }, async () => {
    const line = `for b in e8 e9; do dkvs set "$(printf "caf\\x$b")" "$(printf "\\x$b v")"; done
dkvs get $'caf\\xe8' --raw; dkvs get --raw -- $'caf\\xe9' | od -An -tx1`;
    const { code, out } = await bash(line);
    assert.equal(code, 0);
    assert.deepEqual(
      server.received.filter(([name]) => name === 'SET'),
      ['\xe8', '\xe9'].map((byte) => ['SET', `caf${byte}`, `${byte} v`]),
    );
    assert.match(out, / e9 20 76 0a\n$/);
  });

  it('is rejected by a command or a flag that needs text', { skip: slow || skip }, async () => {
    assert.deepEqual(await bash(`dkvs completion $'caf\\xe9'`), {
      code: 2,
      out: '',
      err: `dkvs: the argument "caf\\xe9" isn't valid UTF-8\n`,
    });
    const flag = await bash(`dkvs wal verify --config $'caf\\xe9'; dkvs status --config=$'\\xe9'`);
    assert.match(flag.err, /--config isn't valid UTF-8: "caf\\xe9"\n.*--config .*: "\\xe9"/);
    const variable = await bash(`export DKVS_TIMEOUT=$'1\\xe9'; dkvs get k`);
    assert.match(variable.err, /DKVS_TIMEOUT isn't valid UTF-8: "1\\xe9"/);
  });

  it('is distinguished from a typed replacement character', { skip: slow || skip }, async () => {
    assert.equal((await bash(`dkvs set $'\\xef\\xbf\\xbd' v`)).code, 0);
    assert.equal(server.received.at(-1)![1], '\xef\xbf\xbd');
    // npm has already decoded the arguments, and the replaced bytes are lost.
    const fromNpm = await bash(`dkvs set $'\\xef\\xbf\\xbd' v`, { npm_command: 'exec' });
    assert.equal(fromNpm.code, 2);
    assert.match(
      fromNpm.err,
      /can't read the exact bytes.*\n {2}npm replaces bytes that are not UTF-8/,
    );
  });
});
