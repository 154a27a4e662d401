import assert from 'node:assert/strict';
import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it } from 'node:test';
import { main } from '../../../src/cli/main.ts';
import { CliError } from '../../../src/nodejs/exit.ts';
import { commonOptions, resolveSettings } from '../../../src/nodejs/settings/settings.ts';
import { textLines } from '../../../src/nodejs/settings/text-input.ts';
import type { LogLine } from '../../../src/platform/log.ts';
import { readPeerSecret } from '../../../src/server/settings/peer-secret.ts';
import { slow } from '../../amount.ts';
import { FakeIo } from '../fake-io.ts';
import { FakeServer, keyspace } from '../fake-server.ts';
import { runDkvs } from '../run-dkvs.ts';

const directory = mkdtempSync(join(tmpdir(), 'dkvs-text-'));
after(() => rmSync(directory, { recursive: true }));

const utf16be = (text: string): Buffer => Buffer.from(text, 'utf16le').swap16();

/** The same text, as different editors and PowerShell save it. */
const savings: readonly [string, (text: string) => Buffer][] = [
  ['clean', (text) => Buffer.from(text)],
  ['with a byte-order mark', (text) => Buffer.from(`\ufeff${text}`)],
  ['with CR LF', (text) => Buffer.from(text.replaceAll('\n', '\r\n'))],
  [
    'with blank lines and spaces',
    (text) => Buffer.from(`\n${text.replaceAll('\n', '  \n\t\n')}\n`),
  ],
  ['without the last line end', (text) => Buffer.from(text.trimEnd())],
];

const otherEncodings: readonly [string, (text: string) => Buffer][] = [
  ['as UTF-16', (text) => Buffer.from(`\ufeff${text}`, 'utf16le')],
  ['as big-endian UTF-16', (text) => utf16be(`\ufeff${text}`)],
  ['as UTF-16 without a mark', (text) => Buffer.from(text, 'utf16le')],
  ['as big-endian UTF-16 without a mark', utf16be],
];

/** Runs `dkvs` with this input. @returns the exit code, the errors, and the writes that it has sent */
async function withInput(stdin: Buffer, ...argv: string[]) {
  const server = await FakeServer.listen(keyspace());
  const { code, err } = await runDkvs(argv, { stdin, env: { DKVS_CONNECT: server.address } });
  await server.close();
  return { code, err, writes: server.received.filter(([name]) => /SET|DEL/.test(name!)) };
}

for (const [how, save] of otherEncodings) {
  it(`a text saved ${how} is refused by its name, and nothing of it runs`, async () => {
    const file = join(directory, 'other.json');
    for (const [text, argv, name] of [
      ['{"timeout": "1s"}', ['get', 'a', '--config', file], file],
      ['{"key":"a","value":"1"}\n', ['import', file, '--skip'], `line 1 of ${file}`],
      ['SET a 1\nSET b 2\n', [], 'line 1 of the input'],
      ['\nSET a 1\n', [], 'of the input'],
    ] as const) {
      writeFileSync(file, save(text));
      const { code, err, writes } = await withInput(save(text), ...argv);
      assert.deepEqual([code, writes], [2, []]);
      assert.ok(err.includes(`${name} is not UTF-8 text`), err);
    }
  });
}

it('piped lines that end with CR alone are refused, and not taken for one command', async () => {
  const { code, err, writes } = await withInput(Buffer.from('DEL a\rGET b\r'));
  assert.deepEqual([code, writes], [2, []]);
  assert.match(err, /line 1 of the input has a carriage return outside quotes/);
});

it('a piped command keeps a CR between quotes, and bytes that are not text', async () => {
  const { writes } = await withInput(Buffer.from('SET caf\xe9 "x\ry"\r\r\n', 'latin1'));
  assert.deepEqual(writes, [['SET', 'caf\xe9', 'x\ry']]);
});

for (const [how, save] of savings) {
  describe(`a text saved ${how}`, () => {
    it('has the same settings', () => {
      const file = join(directory, 'dkvs.json');
      writeFileSync(file, save('{\n  "name": "größe",\n  "cluster": ["a", "b",],\n}\n'));
      const specs = ['name', 'cluster'].map((name) => {
        return { name, kind: 'text', placeholder: '', summary: '' } as const;
      });
      const known = [...specs, ...commonOptions];
      const settings = resolveSettings(specs, known, new Map([['config', [file]]]), {});
      assert.deepEqual([settings.text('name'), settings.text('cluster')], ['größe', 'a,b']);
    });

    it('has the same commands, and the same keys to import', { skip: slow }, async () => {
      const server = await FakeServer.listen(keyspace());
      const sent = async (text: string, ...argv: string[]) => {
        const io = new FakeIo();
        io.env['DKVS_CONNECT'] = server.address;
        io.stdin = save(text);
        assert.equal(await main(argv, io), 0, io.stderr.text);
        return server.received.splice(0).filter(([name]) => name === 'SET');
      };
      const expected = [
        ['SET', 'a', 'grö'].map((word) => Buffer.from(word).toString('latin1')),
        ['SET', 'b', 'two words'],
      ];
      assert.deepEqual(await sent('SET a grö\nSET b "two words"\n'), expected);
      const lines = '{"key":"a","value":"grö"}\n{"key":"b","value":"two words"}\n';
      // An import writes different keys concurrently, and the client orders only the writes of one key.
      assert.deepEqual((await sent(lines, 'import')).sort(), expected);
      await server.close();
    });
  });
}

describe('lines', () => {
  const read = async (...chunks: Uint8Array[]) => {
    async function* source() {
      yield* chunks;
    }
    const lines: string[] = [];
    for await (const batch of textLines(source())) {
      for (const { number, bytes } of batch)
        lines.push(`${number} ${Buffer.from(bytes).toString('latin1')}`);
    }
    return lines;
  };

  it('are the same however the text is split into chunks', async () => {
    for (const [, save] of savings.slice(0, 3)) {
      const text = save('añ\n\nlast\n');
      const expected = await read(Buffer.from('añ\n\nlast'));
      for (let size = 1; size <= text.length; size++) {
        const chunks = Array.from({ length: Math.ceil(text.length / size) }, (_, i) => {
          return text.subarray(i * size, (i + 1) * size);
        });
        assert.deepEqual(await read(...chunks), expected);
      }
    }
  });

  it('are available as soon as they are complete', async () => {
    let more = () => {};
    async function* source() {
      yield Buffer.from('?\n');
      await new Promise<void>((resolve) => {
        more = resolve;
      });
    }
    const lines = textLines(source());
    assert.equal((await lines.next()).value?.[0]?.number, 1);
    const end = lines.next();
    await new Promise(setImmediate);
    more();
    assert.equal((await end).done, true);
  });
});

describe('a configuration in another encoding', () => {
  it('is rejected, with a hint how to save it', () => {
    const file = join(directory, 'latin1.json');
    writeFileSync(file, Buffer.from('{"name": "größe"}', 'latin1'));
    assert.throws(
      () => resolveSettings([], commonOptions, new Map([['config', [file]]]), {}),
      (error) =>
        error instanceof CliError &&
        error.message === `${file} is not UTF-8 text` &&
        error.hint === 'save it as UTF-8',
    );
  });
});

describe('a peer secret', () => {
  const file = join(directory, 'secret');
  const text = '0123456789abcdef0123';
  /** How every version reads it, because nodes of a mixed cluster share the file. */
  const released = (bytes: Buffer) => Buffer.from(bytes.toString('latin1').trim(), 'latin1');

  it('is the same in every version, and for each harmless way to save it', () => {
    for (const [how, save] of [...savings, ...otherEncodings]) {
      const bytes = save(`${text}\n`);
      writeFileSync(file, bytes);
      const warnings: LogLine[] = [];
      const secret = Buffer.from(readPeerSecret(file, (line) => warnings.push(line)));
      assert.deepEqual(secret, released(bytes), how);
      // Either the secret is the same, or a warning says why another node may disagree.
      assert.equal(secret.toString() === text, warnings.length === 0, how);
      assert.ok(!JSON.stringify(warnings).includes(text));
    }
  });

  const failure = (path: string): string => {
    try {
      readPeerSecret(path);
    } catch (error) {
      assert.ok(error instanceof CliError);
      return `${error.message} | ${error.hint}`;
    }
    return assert.fail('no error');
  };

  it('that is not readable is reported without a hint to overwrite it', {
    skip: process.getuid?.() === 0 && 'root reads any file; the stage `quick` runs it',
  }, () => {
    writeFileSync(file, text);
    chmodSync(file, 0);
    assert.match(failure(file), /this user can't read .*fix its owner or mode/);
  });

  it('that is missing, a directory or too short is reported with a harmless fix', () => {
    assert.match(failure(join(directory, "it's")), /copy it from another node.*> '.*it'\\''s'\)$/);
    mkdirSync(join(directory, 'folder'));
    assert.match(failure(join(directory, 'folder')), /is a directory/);
    writeFileSync(join(directory, 'short'), 'short');
    assert.doesNotMatch(failure(join(directory, 'short')), />/);
  });
});
