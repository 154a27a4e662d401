import assert from 'node:assert/strict';
import { after, describe, it } from 'node:test';
import { byteString } from '../../../src/base/bytes/bytes.ts';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import type { RespValue } from '../../../src/protocol/resp/reply-reader.ts';
import { valueIn } from '../../protocol/raw-replies.ts';
import { firstSeed } from '../../seeds.ts';
import { missingTool } from '../../tools.ts';
import { CollectionCommands } from './collection-commands.ts';
import { InProcess } from './differences.ts';
import { missingCurrentRedis } from './redis-replies.ts';
import { RedisServer } from './redis-server.ts';

const COUNT = 10_000;
const BATCH = 200;

/** Redis 7.0 has no order for sets that contain more than integers. The exact one of 7.2 is in
 *  test/kv/commands/sets.test.ts. */
const UNORDERED = /^(?:SMEMBERS|SINTER|SUNION|SDIFF)$/;

/** What Redis says if the key, or what is wanted of it, doesn't exist or is something else. */
const ABOUT_KEYS =
  /WRONGTYPE|NOGROUP|no such key|requires the key to exist|^\[\]$|"null"|^\{"kind":"integer","value":0\}$|^\[(?:\{"kind":"integer","value":-1\},?)+\]$/;

/** In XINFO: DKVS has no radix trees, and doesn't recognise entries that are added twice. */
const OTHER_FACTS = /"(?:radix-tree-\w+|idmp-\w+|[ip]ids-\w+)",(?:\{[^}]*\}|null),?/g;

/** Redis 7.0 creates a consumer only when it gets entries, and its lag has errors that were corrected
 *  later. */
const OTHER_FACTS_OF_7 =
  /"(?:consumers|entries-read|lag|radix-tree-keys|radix-tree-nodes)",(?:\{[^}]*\}|null)/g;

/** Redis 8 and DKVS refuse such an XSETID. Redis 7.0 would run it, and have other data afterwards. */
const UNCHECKED_BY_7 = 'smaller than current max_deleted_entry_id';

/** Redis 7.0 writes 0.1 as 0.10000000000000001. */
const FRACTION = /^-?\d+(?:\.\d+(?:e[-+]?\d+)?|e[-+]?\d+)$/;

/** The reply as text. */
function shown(value: RespValue, isUnordered: boolean): string {
  if (value.kind === 'bulk') {
    const text = byteString(value.bytes);
    return FRACTION.test(text) ? `${Number(text)}` : JSON.stringify(text);
  }
  if (value.kind !== 'array') return JSON.stringify(value);
  const items = value.items.map((item) => shown(item, false));
  return `[${(isUnordered ? items.sort() : items).join()}]`;
}

describe('the replies of DKVS and Redis', () => {
  const missing = missingTool('redis-server');
  const isOld = missingCurrentRedis();

  for (const type of ['set', 'zset', 'list', 'stream', 'stream of Redis 8.2'] as const) {
    const skip = type.endsWith('8.2') ? isOld : missing;
    it(`are equal for ${COUNT} generated commands on a ${type}`, { skip }, async () => {
      const redis = await RedisServer.startNewest();
      after(() => redis.stop());
      const commands = new CollectionCommands(type, firstSeed);
      const node = new InProcess(FEATURE_LEVEL);
      for (let compared = 0; compared < COUNT; compared += BATCH) {
        const batch = Array.from({ length: BATCH }, () => {
          const words = commands.next();
          const hadEmpty = node.ask(['SORT_RO', words[1] ?? '', 'ALPHA']).includes('$0\r\n');
          return { words, hadEmpty, ours: node.ask(words) };
        }).filter(({ ours }) => !(isOld && ours.includes(UNCHECKED_BY_7)));
        const theirs = await redis.ask(batch.map(({ words }) => words));
        batch.forEach(({ words, hadEmpty, ours }, i) => {
          const isUnordered = UNORDERED.test(words[0]!);
          const [own, other] = [ours, theirs[i]!].map((reply) =>
            shown(valueIn(reply), isUnordered)
              .replace(isOld ? OTHER_FACTS_OF_7 : OTHER_FACTS, '')
              .replace("an ID or '$' must", "an ID, '+', or '$' must"),
          );
          // DKVS checks options, numbers and IDs before it looks at the keys.
          const isEarlier = ABOUT_KEYS.test(other!) && own!.includes('"kind":"error"');
          // Redis 8 knows `+` as the ID of the last entry; 7.0 doesn't.
          const isNewer = /^XREAD .*\+/i.test(words.join(' ')) && /Invalid stream ID/.test(other!);
          // Redis 7.0 and DKVS sort an empty element as 0. Redis 8 refuses it.
          const isStricter =
            /^SORT/.test(words[0]!) && other!.includes('converted into double') && hadEmpty;
          if (!isEarlier && !isNewer && !isStricter)
            assert.equal(own, other, `${compared + i}: ${JSON.stringify(words)}`);
        });
      }
    });
  }
});
