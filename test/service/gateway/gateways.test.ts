import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { parseIntroduction } from '../../../src/protocol/gateway-introduction.ts';
import {
  GATEWAY_FORGOTTEN_MS,
  GATEWAYS_MAX,
  GATEWAYS_PER_IP_MAX,
  Gateways,
} from '../../../src/service/gateway/gateways.ts';

const from = (host: string) => ({ host, port: 50_000 });
const WORDS = ['1f', 'app', '/run/dkvs.sock', '0.16.0', '3'];
const parse = (words: readonly string[]) => parseIntroduction(words.map(bytesOf));
const withId = (id: number) => parse([`${id}`, ...WORDS.slice(1)])!;

test('an introduction is ignored if a word could break a line, a label or a terminal', () => {
  const wrong = ['', ' ', ',', '=', '"', '\\', '\r\n', '\x1b[2J', '\x9b', '<b>', '1'.repeat(109)];
  for (const at of WORDS.keys()) {
    const probe = (words: readonly string[]) => assert.equal(parse(words), null);
    for (const word of wrong) probe(WORDS.map((right, i) => (i === at ? word : right)));
    if (at > 0) probe(WORDS.slice(0, at));
  }
  assert.equal(parse(['10.0.0.1', ...WORDS.slice(1)]), null);
  assert.equal(parse([...WORDS, 'of a later build'])!.listen, '/run/dkvs.sock');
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
