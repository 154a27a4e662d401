import { APP_CHECKS } from './app-checks.ts';
import { announce, runPart } from './deployment.ts';
import { installPrograms } from './load.ts';

await runPart(async (site) => {
  announce('the set-up');
  await site.setUpCluster();
  installPrograms(site.app);
  for (const [title, check] of Object.entries(APP_CHECKS)) {
    announce(title);
    await check(site);
  }
});
