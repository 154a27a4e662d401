import { it } from 'node:test';
import { missingHosts, runInNamespaces } from '../cut-off/namespaces.ts';

it('a gateway serves without its name server, finds a moved node, and verifies its name', {
  skip: missingHosts(),
}, async (t) => {
  t.diagnostic(await runInNamespaces(new URL('./names-main.js', import.meta.url)));
});
