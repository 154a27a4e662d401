import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { it } from 'node:test';
import { parseAddress } from '../../../src/client/address.ts';
import { runDkvs } from '../../cli/run-dkvs.ts';
import { until } from '../../until.ts';
import { withCluster } from '../cluster.ts';
import { PLAIN } from '../profile.ts';

for (const mode of ['redirect', 'standalone']) {
  it(`dkvs counts each subscriber of each node once, with --follower ${mode}`, async (t) => {
    await withCluster({ profile: PLAIN, flags: () => [`--follower=${mode}`] }, async (cluster) => {
      await cluster.leader();
      for (const address of cluster.addresses) {
        const link = connect(parseAddress(address)!);
        t.after(() => link.destroy());
        let replies = '';
        link
          .on('error', () => {})
          .on('data', (chunk) => {
            replies += chunk;
          });
        link.write('SUBSCRIBE news\r\nPSUBSCRIBE n*\r\nSSUBSCRIBE shard\r\n');
        await until(
          () => replies.includes('ssubscribe'),
          () => replies,
        );
      }
      const flags = [`--connect=${cluster.addresses[1]}`, '--timeout=120s', '--csv'];
      const expected = [
        ['pubsub numsub news none', '"news",3,"none",0\n'],
        ['pubsub channels', '"news"\n'],
        ['pubsub numpat', '1\n'],
        ['pubsub shardnumsub shard', '"shard",3\n'],
        ['publish news hello', '6\n'],
        ['publish other hello', '0\n'],
      ] as const;
      for (const [line, reply] of expected) {
        assert.equal((await runDkvs([...line.split(' '), ...flags])).out, reply, line);
      }
      const piped = await runDkvs(flags, { stdin: expected.map(([line]) => line).join('\n') });
      assert.equal(piped.out, expected.map(([, reply]) => reply).join(''));
    });
  });
}
