import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DATABASES, defaultLimits } from '../../src/base/limits.ts';
import { encodeRequest } from '../../src/protocol/resp/request-writer.ts';
import { backupOfMachine } from '../backup/backup-file.ts';
import { type Answer, FakeServer } from '../cli/fake-server.ts';
import { runDkvs } from '../cli/run-dkvs.ts';
import { answerOf, newKv } from '../cli/test-machine-server.ts';
import { plain, type TestMachine } from '../kv/test-machine.ts';

const { entryBytesMax, keyBytesMax, valueBytesMax } = defaultLimits;
const LIMITS = `key-bytes-max ${keyBytesMax} value-bytes-max ${valueBytesMax} entry-bytes-max ${entryBytesMax}`;

/**
 * Takes the keys through `dkvs export` and `dkvs import`, and compares what clients read on both sides.
 * @param disturb may change the answers of the target
 */
export async function checkRoundTrip(
  source: TestMachine,
  disturb: (answer: Answer) => Answer = (answer) => answer,
): Promise<void> {
  const target = newKv();
  target.clockMs = source.clockMs;
  const expected = contentsOf(source);
  const answer = disturb(answerOf(target));
  const server: FakeServer = await FakeServer.listen((words) => {
    if (words[0] === 'CONFIG') return Buffer.from(encodeRequest(LIMITS.split(' ')));
    if (words[0] === 'SELECT') return '+OK\r\n';
    if (words[0] === 'READS') return "-ERR unknown command 'READS'\r\n";
    target.database = server.database;
    // The import's clock runs on while the target's stands still, so it starts at the early time of TIME.
    return answer(words[0] === 'EVAL_RO' ? ['TIME'] : words);
  });
  const folder = mkdtempSync(join(tmpdir(), 'dkvs-round-trip-'));
  try {
    const [backup, lines] = [join(folder, 'backup'), join(folder, 'lines')];
    writeFileSync(backup, backupOfMachine(source.machine));
    await runDkvs(['export', lines, '--from', backup], { expectedCode: 0 });
    await runDkvs(['import', lines, '--connect', server.address, '--timeout=120s'], {
      expectedCode: 0,
    });
  } finally {
    rmSync(folder, { recursive: true });
    await server.close();
  }
  assert.deepEqual(contentsOf(target), expected);
}

/** A long text is replaced by its hash, so that a difference can be printed. */
function shortened(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(shortened);
  if (typeof value !== 'string' || value.length <= 100) return value;
  return `${value.length} bytes, ${createHash('sha1').update(value, 'latin1').digest('hex')}`;
}

const contentsOf = (kv: TestMachine): unknown =>
  Array.from({ length: DATABASES }, (_, database) => keysOf(kv, database));

function keysOf(kv: TestMachine, database: number): unknown {
  const ask = <T = string[]>(...words: string[]): T => {
    kv.database = database;
    const reply = kv.runWords(words);
    kv.database = 0;
    if (reply.kind === 'error') assert.fail(`${words[0]}: ${reply.text}`);
    return plain(reply) as T;
  };
  const readers: Readonly<Record<string, (key: string) => unknown>> = {
    string: (key) => ask('GET', key),
    list: (key) => ask('LRANGE', key, '0', '-1'),
    set: (key) => ask('SMEMBERS', key).sort(),
    zset: (key) => ask('ZRANGE', key, '0', '-1', 'WITHSCORES'),
    hash: (key) =>
      ask('HKEYS', key)
        .sort()
        .map((field) => [
          field,
          ask('HGET', key, field),
          ask('HPEXPIRETIME', key, 'FIELDS', '1', field),
        ]),
    stream(key) {
      const entries = ask<[string][]>('XRANGE', key, '-', '+');
      const ids = new Set(entries.map(([id]) => id));
      const groups = ask<string[][]>('XINFO', 'GROUPS', key).map((group) => [
        fieldsOf(group, 'name', 'last-delivered-id', 'entries-read'),
        ask<string[][]>('XINFO', 'CONSUMERS', key, group[1]!).map(([, name]) => name),
        // An import warns that it forgets pending entries that were deleted from the stream.
        ask<[string][]>('XPENDING', key, group[1]!, '-', '+', '1000000').filter(([id]) =>
          ids.has(id),
        ),
      ]);
      const info = ask('XINFO', 'STREAM', key);
      return [
        entries,
        groups,
        fieldsOf(info, 'last-generated-id', 'max-deleted-entry-id', 'entries-added'),
      ];
    },
  };
  // This entry brings the log's clock up to date.
  ask('DBSIZE');
  return [...kv.machine.keysFrom('', database)].flatMap((key) => {
    const type = ask<string>('TYPE', key);
    return type === 'none'
      ? []
      : [shortened([key, type, ask('PEXPIRETIME', key), readers[type]!(key)])];
  });
}

const fieldsOf = (pairs: readonly string[], ...names: string[]) =>
  names.map((name) => pairs[pairs.indexOf(name) + 1]);
