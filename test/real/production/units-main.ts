import { announce, runPart } from './deployment.ts';
import { UNIT_CHECKS } from './unit-checks.ts';

await runPart(async (site) => {
  announce('the set-up');
  await site.setUpCluster();
  for (const index of [0, 1]) await site.guide.follow(site.ops, 'Schedule backups', index);
  for (const [title, check] of Object.entries(UNIT_CHECKS)) {
    announce(title);
    await check(site);
  }
});
