import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import {
  GATEWAY_FORGOTTEN_MS,
  GATEWAYS_MAX,
  GATEWAYS_PER_IP_MAX,
  Gateways,
} from '../../../src/service/gateway/gateways.ts';

const from = (host: string) => ({ host, port: 50_000 });
const WORDS = ['1f', 'app', '/run/dkvs.sock', '0.15.0', '3'];
const withId = (id: number) => [`${id}`, ...WORDS.slice(1)].map(bytesOf);

test('a gateway of 0.14 is listed once, by its address', () => {
  const gateways = new Gateways();
  for (const nowMs of [0, 1]) gateways.probed(from('10.0.0.1'), [], nowMs);
  const ip = '10.0.0.1';
  const expected = { id: ip, host: ip, ip, listen: null, version: '0.14.0', clients: null };
  assert.deepEqual(gateways.list(1), [expected]);
});

test('an introduction is ignored if a word could break a line, a label or a terminal', () => {
  const gateways = new Gateways();
  const wrong = ['', ' ', ',', '=', '"', '\\', '\r\n', '\x1b[2J', '\x9b', '<b>', '1'.repeat(109)];
  for (const at of WORDS.keys()) {
    const probe = (words: readonly string[]) => gateways.probed(from('::1'), words.map(bytesOf), 0);
    for (const word of wrong) probe(WORDS.map((right, i) => (i === at ? word : right)));
    if (at > 0) probe(WORDS.slice(0, at));
  }
  // This id would be that of a gateway of 0.14.
  gateways.probed(from('::1'), ['10.0.0.1', ...WORDS.slice(1)].map(bytesOf), 0);
  assert.deepEqual(gateways.list(0), []);
  gateways.probed(from('::1'), [...WORDS, 'of a later build'].map(bytesOf), 0);
  assert.equal(gateways.list(0)[0]!.listen, '/run/dkvs.sock');
});

test('probes with new ids neither displace a known gateway nor fill the list from one address', () => {
  const gateways = new Gateways();
  gateways.probed(from('10.0.0.1'), withId(0), 0);
  for (let id = 1; id < 200; id++) gateways.probed(from('10.6.6.6'), withId(id), 0);
  assert.equal(gateways.list(0).length, 1 + GATEWAYS_PER_IP_MAX);
  for (let id = 200; id < 800; id++) gateways.probed(from(`fd00::${id}`), withId(id), 0);
  assert.equal(gateways.list(0).length, GATEWAYS_MAX);
  gateways.probed(from('10.0.0.1'), withId(0), GATEWAY_FORGOTTEN_MS);
  gateways.probed(from('10.0.0.2'), withId(1000), GATEWAY_FORGOTTEN_MS + 1);
  const ips = gateways.list(GATEWAY_FORGOTTEN_MS + 1).map(({ ip }) => ip);
  assert.deepEqual(ips, ['10.0.0.1', '10.0.0.2']);
});
