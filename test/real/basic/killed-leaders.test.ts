import { after, before, describe, it } from 'node:test';
import { amount } from '../../amount.ts';
import { until } from '../../until.ts';
import { Cluster, USUAL_TIMING } from '../cluster.ts';

const KILLS = amount(1, 3);

describe('three processes', () => {
  let cluster: Cluster;
  before(async () => {
    cluster = await Cluster.start(USUAL_TIMING);
  });
  after(() => cluster.close());

  it('lose and repeat nothing when leaders are killed under load', async () => {
    const load = cluster.startWriters(8, 'kills');
    for (let i = 0; i < KILLS; i++) {
      const before = load.acknowledged;
      await until(
        () => (load.acknowledged > before + 50 ? true : null),
        () => `writes going on before kill ${i + 1}`,
      );
      const victim = await cluster.leader();
      await cluster.kill(victim);
      await cluster.leader(cluster.others(victim));
      await cluster.start(victim);
      await cluster.caughtUp([victim]);
    }
    await cluster.verify(load);
  });
});
