import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, afterEach, beforeEach, describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { connect } from '../../../src/api/index.ts';
import { main } from '../../../src/cli/main.ts';
import { mayHoldSecret } from '../../../src/cli/prompt/secrets.ts';
import { slow } from '../../amount.ts';
import { missingFile } from '../../tools.ts';
import { until } from '../../until.ts';
import { FakeIo } from '../fake-io.ts';
import { type Answer, bulk, FakeServer, keyspace } from '../fake-server.ts';
import { runDkvs } from '../run-dkvs.ts';

const BIN = fileURLToPath(new URL('../../../../bin/dkvs.mjs', import.meta.url));
const directory = mkdtempSync(join(tmpdir(), 'dkvs-login-'));
after(() => rmSync(directory, { recursive: true, force: true }));

let files = 0;
function fileWith(content: string): string {
  const file = join(directory, `password${files++}`);
  writeFileSync(file, content, 'latin1');
  return file;
}

let password = ' pw ';

/** A node with the users `app` and `default`, who have the same password. */
function withUsers(): Answer {
  const rest = keyspace();
  return (args) => {
    const [name, ...more] = args;
    if (name === 'STATUS') return bulk(JSON.stringify({ name: 'n1', role: 'leader', term: 1 }));
    if (name !== 'AUTH') return rest(args);
    return /^(app|default)$/.test(more[0]!) && more[1] === password
      ? '+OK\r\n'
      : '-WRONGPASS wrong.\r\n';
  };
}

let server: FakeServer;
beforeEach(async () => {
  password = ' pw ';
  server = await FakeServer.listen(withUsers());
});
afterEach(() => server.close());

async function codeAndError(
  env: Record<string, string>,
  ...argv: string[]
): Promise<[number, string]> {
  const { code, err } = await runDkvs(argv, { env: { ...env, DKVS_CONNECT: server.address } });
  return [code, err];
}
const logins = () => server.received.filter(([name]) => name === 'AUTH').map(String);

describe('dkvs with a URL', () => {
  const set = (url: string, env: Record<string, string> = {}, ...flags: string[]) =>
    codeAndError(env, 'set', 'a', '1', '--connect', url.replace('NODE', server.address), ...flags);

  it('takes its login before that of variables, and after that of flags', async () => {
    const file = `--password-file=${fileWith(password)}`;
    for (const [user, url, env, ...flags] of [
      ['app', 'redis://app:%20pw%20@NODE/0', { DKVS_USER: 'x', DKVS_PASSWORD: 'x' }],
      ['default', 'dkvs://:%20pw%20@NODE', {}],
      ['app', 'redis://app@NODE', { DKVS_PASSWORD: password }],
      ['default', 'redis://app:x@NODE', { DKVS_PASSWORD: password }, '--user=default'],
      ['app', 'redis://app:x@NODE', {}, file],
      ['app', 'redis://app:x?password=y@NODE', {}, file],
      ['default', 'redis://%20pw%20@NODE', {}],
      ['app', 'redis://%20pw%20@NODE', {}, '--user=app'],
      ['app', 'valkey://app:%20pw%20@NODE/?family=0&protocol=3&ssl_cert_reqs=required&db=0', {}],
    ] as const) {
      assert.deepEqual(await set(url, env, ...flags), [0, ''], url);
      assert.equal(logins().at(-1), `AUTH,${user}, pw `);
    }
  });

  it('asks on a terminal whether a lone word is a user, and never shows it', async () => {
    for (const [word, typed, user] of [
      ['app', password, 'app'],
      ['%20pw%20', '', 'default'],
    ]) {
      const io = new FakeIo().terminal();
      const ended = main(['set', 'a', '1', '--connect', `redis://${word}@${server.address}`], io);
      await until(
        () => io.stderr.text !== '',
        () => 'a question',
      );
      io.keyboard.write(`${typed}\r`);
      assert.equal(await ended, 0);
      assert.equal(logins().at(-1), `AUTH,${user}, pw `);
      assert.equal(io.stderr.text, 'Password (Enter if the URL has it): \n');
    }
    const [code, text] = await set('redis://s3cret@NODE');
    assert.deepEqual([code, text.includes('s3cret')], [7, false]);
    assert.ok(mayHoldSecret('.connect redis://s3cret@host'));
  });

  it('reads a lone word as the library does', async () => {
    for (const [word, options, user] of [
      ['app', { password }, 'app'],
      ['%20pw%20', {}, 'default'],
    ] as const) {
      const db = connect(`redis://${word}@${server.address}`, { ...options, reads: 'log' });
      await db.get('a').finally(() => db.close());
      assert.equal(logins().at(-1), `AUTH,${user}, pw `);
    }
  });

  it('hides the login of a URL that is given in place of another argument', async () => {
    const urls = ['rediss://app:s3c/r@t@NODE', 'redis://s3c@NODE', 'valkey://NODE?password=a@s3c'];
    for (const words of [[], ['status'], ['status', '--json'], ['import'], ['export', '--from']]) {
      for (const url of urls) {
        const [, text] = await codeAndError(
          { DKVS_PASSWORD: password },
          ...words,
          url.replace('NODE', server.address),
        );
        assert.match(text, /\(hidden\).*with --connect/s);
        assert.doesNotMatch(text, /s3c/);
      }
    }
    assert.match((await set('http://NODE'))[1], /dkvs:\/\/\[user:password@\]host/);
  });

  it("refuses what it can't honour, without showing the password", async () => {
    for (const [expected, url, ...flags] of [
      [/from 0 to 15, not 16/, 'redis://:secret@NODE/16'],
      [/names two databases/, 'redis://:secret@NODE/2?db=3'],
      [/"ssl" in the URL: rediss:/, 'redis://:secret@NODE?ssl=true'],
      [/"ssl_cert_reqs" .*always verifies/, 'rediss://secret@NODE?ssl_cert_reqs=none'],
      [/"keyPrefix" .*no such parameter/, 'redis://secret@NODE?family=0&keyPrefix=a'],
      [/"password" in the URL/, 'redis://NODE?password=secret'],
      [/"password" in the URL/, 'redis://NODE?password=secret@127.0.0.1:0'],
      [/"password" in the URL or list/, 'NODE,password=secret,ssl=True'],
      [/the URL must be/, 'redis://app:secret'],
      [/the URL must be/, 'redis://a/?secret@NODE'],
      [/not a node's host:port/, 'secret@NODE'],
      [/the URL must be/, 'redis://:secret/x@NODE'],
      [/the URL must be/, 'http://:secret@NODE'],
      [/write % as %25/, 'redis://:secret%@NODE'],
      [/asks for TLS/, 'rediss://:secret@NODE', '--tls=off'],
    ] as const) {
      const [code, text] = await set(url, {}, ...flags);
      assert.equal(code, 2, url);
      assert.match(text, expected);
      assert.doesNotMatch(text, /secret/);
    }
    assert.deepEqual(server.received, []);
  });
});

describe('dkvs with --user', () => {
  it('takes the password from a file, without its line end and byte order mark', async () => {
    for (const content of [' pw ', ' pw \n', ' pw \r\n', '\xef\xbb\xbf pw \n']) {
      const login = ['--user', 'app', '--password-file', fileWith(content)];
      assert.deepEqual(await codeAndError({}, 'set', 'a', '1', ...login), [0, '']);
      assert.equal(logins().at(-1), 'AUTH,app, pw ');
    }
    const [code] = await codeAndError(
      {},
      'get',
      'a',
      '--user=app',
      `--password-file=${fileWith('pw\n')}`,
    );
    assert.equal(code, 7);
  });

  it('reads the same password wherever it comes from, and finds one that was stored with its line end', async () => {
    for (const [content, stored] of [
      ['pw', 'pw'],
      ['pw\n', 'pw'],
      ['pw\r\n', 'pw'],
      ['pw\n', 'pw\n'],
      ['pw\r\n', 'pw\r\n'],
      ['pw\n\n', 'pw\n'],
    ] as const) {
      password = stored;
      for (const [env, flags] of [
        [{ DKVS_PASSWORD: content }, []],
        [{ DKVS_PASSWORD_FILE: fileWith(content) }, []],
        [{}, ['--password-file', fileWith(content)]],
      ] as const) {
        const given = JSON.stringify([content, stored, flags]);
        assert.deepEqual(await codeAndError(env, 'set', 'a', '1', ...flags), [0, ''], given);
        assert.equal(logins().at(-1), `AUTH,default,${stored}`);
      }
    }
    password = 'pw';
    for (const wrong of ['p\n', 'pw\n\n', ' pw\n', 'pw \n', '\npw']) {
      assert.equal(
        (await codeAndError({ DKVS_PASSWORD: wrong }, 'get', 'a'))[0],
        7,
        JSON.stringify(wrong),
      );
    }
  });

  it('names the invisible bytes of a refused password, and accepts them if they are stored', async () => {
    for (const [content, slip] of [
      ['pw\n\n', 'ends with a blank line'],
      ['pw\r\n\r\n', 'ends with a blank line'],
      ['pw \n', 'ends with a space'],
      ['pw\t', 'ends with a space'],
      ['\npw\n', 'begins with a blank line'],
      ['p\0w\0', 'is not UTF-8'],
      ['p\xe9', 'is not UTF-8'],
    ] as const) {
      const file = fileWith(content);
      password = 'pw';
      const [code, error] = await codeAndError({}, 'set', 'a', '1', '--password-file', file);
      assert.equal(code, 7);
      assert.ok(error.includes(`The password in ${file} ${slip}`), error);
      password = content.replace(/\r?\n$/, '');
      assert.deepEqual(await codeAndError({}, 'set', 'a', '1', '--password-file', file), [0, '']);
    }
    const [, error] = await codeAndError({ DKVS_PASSWORD: 'pw ' }, 'get', 'a');
    assert.match(error, /The password in DKVS_PASSWORD ends with a space/);
    assert.doesNotMatch((await codeAndError({ DKVS_PASSWORD: 'p w\n' }, 'get', 'a'))[1], /counts/);
  });

  it('takes it from DKVS_PASSWORD, unless a flag names a file', async () => {
    const right = fileWith(' pw ');
    const wrong = fileWith('wrong');
    const cases: [Record<string, string>, string[], string][] = [
      [{ DKVS_PASSWORD: ' pw ', DKVS_USER: 'app' }, [], 'app'],
      [{ DKVS_PASSWORD: ' pw ', DKVS_PASSWORD_FILE: wrong }, [], 'default'],
      [{ DKVS_PASSWORD: 'wrong' }, ['--password-file', right], 'default'],
      [{ DKVS_PASSWORD: '', DKVS_PASSWORD_FILE: right }, ['--user', 'app'], 'app'],
    ];
    for (const [env, flags, user] of cases) {
      assert.deepEqual(await codeAndError(env, 'set', 'a', '1', ...flags), [0, '']);
      assert.equal(logins().at(-1), `AUTH,${user}, pw `);
    }
  });

  it('explains a file that holds no password', async () => {
    const login = async (file: string) =>
      await codeAndError({}, 'get', 'a', '--password-file', file);
    for (const [file, reason] of [
      [fileWith('\n'), 'is empty'],
      [fileWith('\xff\xfep\0w\0'), 'is not UTF-8'],
      [join(directory, 'none'), 'no such file'],
    ] as const) {
      const [code, error] = await login(file);
      assert.equal(code, 2);
      assert.ok(error.includes(file) && error.includes(reason), error);
    }
    assert.deepEqual(server.received, []);
  });

  it('has no flag for the password itself', async () => {
    for (const argv of [
      ['get', 'a', '--password', 'hunter2'],
      ['get', 'a', '--password=hunter2'],
      ['--password', 'hunter2', 'get', 'a'],
      ['--pass', 'hunter2'],
    ]) {
      const [code, error] = await codeAndError({}, ...argv);
      assert.equal(code, 2);
      assert.match(error, /no flag --pass.*\n.*--password-file FILE.*DKVS_PASSWORD.*--user/);
      assert.doesNotMatch(error, /hunter2/);
    }
    assert.equal(
      (await codeAndError({}, 'set', 'a', '--password'))[0],
      0,
      'it can still be a value',
    );
  });

  it('needs a password if it can not ask for one', async () => {
    const [code, error] = await codeAndError({}, 'get', 'a', '--user', 'app');
    assert.equal(code, 2);
    assert.match(error, /password of the user "app" is missing\n.*--password-file.*DKVS_PASSWORD/);
  });

  it('asks for it on a terminal, and does not show it', async () => {
    const io = new FakeIo().terminal();
    const ended = main(['get', 'a', '--user', 'app', '--connect', server.address], io);
    await until(
      () => io.stderr.text === 'Password of app: ',
      () => io.stderr.text,
    );
    io.keyboard.write(' px\x7fw \r');
    assert.equal(await ended, 3);
    assert.deepEqual(logins(), ['AUTH,app, pw ']);
    assert.equal(io.stderr.text, 'Password of app: \n');
    assert.equal(io.stdout.text, '(nil)\n');
  });

  it('stops at Ctrl-C instead', async () => {
    const io = new FakeIo().terminal();
    const ended = main(['get', 'a', '--user', 'app', '--connect', server.address], io);
    await until(
      () => io.stderr.text !== '',
      () => 'a question',
    );
    io.keyboard.write('p\x03');
    assert.equal(await ended, 1);
    assert.deepEqual(server.received, []);
  });

  it('says what to do about a missing login or right, and exits with 7', async () => {
    const env = { DKVS_PASSWORD: 'wrong' };
    for (const command of [
      'get a',
      'status',
      'subscribe news',
      'monitor',
      'watch a',
      'member list',
    ]) {
      const [code, error] = await codeAndError(env, ...command.split(' '));
      assert.deepEqual([command, code], [command, 7]);
      assert.match(error, /WRONGPASS wrong\.\n.*--user/);
    }
    const [code, error] = await codeAndError(env, 'lock', 'l', '--', 'true');
    assert.equal(code, 124);
    assert.match(error, /WRONGPASS wrong\. Check --user/);
  });

  it('shows no password in the list of processes', {
    skip: missingFile('/proc/self'),
  }, async () => {
    const args = [BIN, 'subscribe', 'news', '--connect', server.address, '--user=app'];
    const env = { ...process.env, DKVS_PASSWORD: ' pw ' };
    const before = logins().length;
    const child = execFile(process.execPath, args, { env });
    try {
      // The process may end as soon as it has its reply.
      let shown = '';
      await until(
        () => {
          shown = readFileSync(`/proc/${child.pid}/cmdline`, 'latin1');
          return shown.includes('--user=app');
        },
        () => shown,
      );
      assert.ok(!shown.includes(' pw '));
      await until(
        () => logins().length > before,
        () => 'a login',
      );
    } finally {
      child.kill('SIGKILL');
    }
  });
});

describe('the prompt', () => {
  it('asks for the password of --user before it begins', { skip: slow }, async () => {
    const io = new FakeIo().terminal();
    const env = { DKVS_CONNECT: server.address, DKVS_HISTORY_FILE: '', NO_COLOR: '1' };
    Object.assign(io.env, env);
    const ended = main(['--user', 'app'], io);
    await until(
      () => io.stderr.text !== '',
      () => 'a question',
    );
    io.keyboard.write(' pw \r');
    await until(
      () => io.stdout.text.includes('n1 leader'),
      () => io.stdout.text,
    );
    io.keyboard.write('SET a 1\r.quit\r');
    assert.equal(await ended, 0);
    assert.ok(server.received.some((args) => String(args) === 'SET,a,1'));
    assert.doesNotMatch(io.stdout.text, / pw /);
  });
});

describe('AUTH at the prompt', () => {
  it('logs in for the rest of the session, and stays out of the history', {
    skip: slow,
  }, async () => {
    const io = new FakeIo().terminal();
    const historyFile = join(directory, 'history');
    Object.assign(io.env, { DKVS_CONNECT: server.address, DKVS_HISTORY_FILE: historyFile });
    const ended = main([], io);
    const lines = ['AUTH app wrong', 'AUTH app " pw "', 'ACL SETUSER x >pw', 'SET a 1', '.quit'];
    io.keyboard.write(lines.map((line) => `${line}\r`).join(''));
    assert.equal(await ended, 0);
    assert.match(io.stdout.text, /WRONGPASS wrong\./);
    const commands = server.received.map(String);
    const login = commands.lastIndexOf('AUTH,app, pw ');
    assert.ok(login >= 0 && login < commands.indexOf('SET,a,1'));
    assert.equal(readFileSync(historyFile, 'utf8'), 'SET a 1\n.quit\n');
  });

  it('works on a pipe too', async () => {
    const io = new FakeIo();
    io.env['DKVS_CONNECT'] = server.address;
    io.stdin = Buffer.from('AUTH app " pw "\nSET a 1\n');
    assert.equal(await main([], io), 0);
    assert.equal(io.stdout.text, 'OK\nOK\n');
  });
});
