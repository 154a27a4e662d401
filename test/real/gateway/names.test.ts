import { it } from 'node:test';
import { missingHosts, runInNamespaces } from '../cut-off/namespaces.ts';

it('a gateway serves while DNS is down, finds a moved node, and verifies its host name', {
  skip: missingHosts(),
}, async (t) => {
  t.diagnostic(await runInNamespaces(new URL('./names-main.js', import.meta.url)));
});
