import { test } from 'node:test';
import { withCluster } from '../cluster.ts';

test('a node with --prefer-leader gets the leadership under load, and no write is lost', async () => {
  let preferred = '';
  const flags = (name: string) => (name === preferred ? ['--prefer-leader'] : []);
  await withCluster({ flags }, async (cluster) => {
    const writers = cluster.startWriters(1, 'preferred');
    preferred = cluster.others(await cluster.leader())[0]!;
    await cluster.kill(preferred);
    await cluster.start(preferred);
    await cluster.leader([preferred]);
    await cluster.verify(writers);
  });
});
