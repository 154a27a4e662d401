import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import type { PrefixReport, PrefixRow } from '../../../src/protocol/prefixes.ts';
import { FakeIo } from '../fake-io.ts';
import { bulk, FakeServer } from '../fake-server.ts';
import { runDkvs } from '../run-dkvs.ts';

const USAGE = { bytes: 2000, keys: 2, bytesWithoutTtl: 2000, keysWithoutTtl: 2 };
const ROW: PrefixRow = {
  ...USAGE,
  database: 2,
  pattern: `\x1b[2J\xff${'x'.repeat(100)}:*`,
  isRest: false,
  largestKey: { key: '\x1b]0;title\x07', bytes: 1000 },
  growth: { ...USAGE, isSteady: true },
  writers: [{ user: 'app', name: 'shop', host: '10.0.0.7', port: 4711, gateway: null, writes: 2 }],
};
const REPORT: PrefixReport = {
  durationMs: 5000,
  hasAllKeys: true,
  hiddenDatabases: [],
  rows: [ROW],
};
const ANSWER = bulk(JSON.stringify(REPORT).replaceAll('\xff', '\\u00ff'));
const UNKNOWN = "-ERR unknown command 'PREFIXES', with args beginning with: '5000' \r\n";

/** Runs the command against members with these replies. The first one leads. */
async function prefixes(t: TestContext, replies: readonly string[], ...flags: readonly string[]) {
  const servers = await Promise.all(
    replies.map((reply, i) => {
      const role = i === 0 ? 'leader' : 'follower';
      const status = JSON.stringify({ name: `n${i + 1}`, role, term: 1, version: '0.16.0' });
      return FakeServer.listen(([name]) => (name === 'STATUS' ? bulk(status) : reply));
    }),
  );
  t.after(() => Promise.all(servers.map((server) => server.close())));
  const io = new FakeIo().terminal();
  io.env['NO_COLOR'] = '1';
  return runDkvs(['prefixes', `--connect=${servers.map(({ address }) => address)}`, ...flags], {
    io,
  });
}

describe('dkvs prefixes', () => {
  it('lets no name control the terminal, as text or as JSON', async (t) => {
    const text = await prefixes(t, [ANSWER]);
    assert.match(text.out, /^2\.0 kB +100% +2 +2 +\+2\.0 kB +\+2 +2 +"\\x1b.*….*:\*"$/m);
    assert.match(text.out, /^ {2}2 writes by shop \(user app\) at 10\.0\.0\.7:4711$/m);
    const json = await prefixes(t, [ANSWER], '--json');
    assert.deepEqual(JSON.parse(json.out).total, USAGE);
    assert.doesNotMatch(text.out + json.out, /[^ -~\n…]/);
  });

  it('says that the nodes are too old', async (t) => {
    const { code, err, out } = await prefixes(t, [UNKNOWN, UNKNOWN]);
    assert.deepEqual([code, out], [1, '']);
    assert.match(
      err,
      /too old .*\(n1 runs 0\.16\.0 and n2 runs 0\.16\.0\); upgrade a member to 0\.17/,
    );
  });

  it('asks a follower while the leader is too old, and says so', async (t) => {
    const { code, err, out } = await prefixes(t, [UNKNOWN, ANSWER]);
    assert.deepEqual([code, out.slice(0, 7)], [0, 'n2 has ']);
    assert.match(err, /The leader is older than 0\.17\. n2 has answered/);
  });
});
