import assert from 'node:assert/strict';
import { test } from 'node:test';
import { missingHosts, runInNamespaces } from '../../cut-off/namespaces.ts';
import { missingLibraries } from './load.ts';

test('clients and job queues at dkvs gateway see only a delay when machines with TLS and users fail', {
  skip: missingHosts() || missingLibraries(),
}, async () => {
  const output = await runInNamespaces(new URL('./machines-main.js', import.meta.url));
  assert.equal(output.trimEnd().split('\n').length, 4, output);
});
