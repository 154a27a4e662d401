import assert from 'node:assert/strict';
import { type Answer, BRIEF, type Fixture } from '../fixture.ts';
import { SETTINGS } from './data.ts';
import { type Word, type Writer, wordsOf } from './writer.ts';

/** The commands that show a whole value, by its type. */
const READS: Readonly<Record<string, (key: string) => Word[]>> = {
  string: (key) => ['GET', key],
  hash: (key) => ['HGETALL', key],
  set: (key) => ['SMEMBERS', key],
  zset: (key) => ['ZRANGE', key, 0, -1, 'WITHSCORES'],
  list: (key) => ['LRANGE', key, 0, -1],
  stream: (key) => ['XINFO', 'STREAM', key, 'FULL', 'COUNT', 0],
};

/** Asks a release for every key, TTL, user, script and setting. @param shas of all scripts sent */
export async function askForAll(writer: Writer, shas: readonly string[]): Promise<Fixture> {
  const { level } = writer;
  const answers: Answer[] = [];
  let database = 0;
  const record = async (requests: readonly Word[][]) => {
    for (const [at, reply] of (await writer.askAll(requests)).entries()) {
      assert.ok(!reply.startsWith('-'), `${requests[at]}: ${reply}`);
      answers.push({ database, request: wordsOf(requests[at]!), reply });
    }
  };

  if (level >= 3) await record([['SCRIPT', 'EXISTS', ...shas]]);
  if (level >= 5) await record([['ACL', 'LIST']]);
  for (; database < (level >= 9 ? 16 : 1); database++) {
    const keys = await writer.run<string[]>(['SELECT', database], 'KEYS *');
    const types = await writer.askAll(keys.map((key) => ['TYPE', key]));
    const requests: Word[][] = [
      ['KEYS', `[^${BRIEF}]*`],
      ['KEYS', `${BRIEF}*`],
    ];
    for (const [at, key] of keys.entries()) {
      const type = types[at]!.slice(1).trim();
      requests.push(READS[type]!(key));
      if (level >= 2) requests.push(['PEXPIRETIME', key], ['KEYREV', key]);
      if (type !== 'hash') continue;
      const fields = await writer.run<string[]>(['HKEYS', key]);
      requests.push(['HPEXPIRETIME', key, 'FIELDS', fields.length, ...fields]);
    }
    await record(requests);
  }

  const settings: Record<string, string> = {};
  for (const { name } of SETTINGS.filter((setting) => setting.level <= level))
    settings[name] = (await writer.run<string[]>(`CONFIG GET ${name}`))[1]!;
  return { answers, settings };
}
