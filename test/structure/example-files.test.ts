import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { page } from './documents.ts';
import { ROOT } from './sources.ts';

test('the index of examples/ links to every example', () => {
  const { text } = page('examples/README.md');
  const names = readdirSync(join(ROOT, 'examples')).filter((name) => !/^(README|\.)/.test(name));
  assert.deepEqual(
    names.filter((name) => !text.includes(`](${name}`)),
    [],
  );
});

test('both configurations of HAProxy route alike, keep quiet subscribers, and end after a reload', () => {
  const rule =
    /(?<=^ {2})(hard-stop|timeout (client|server)|balance|hash|option|use[_-]).*|on-marked.*/gm;
  const rules = page('examples/haproxy.cfg').text.match(rule)!;
  assert.deepEqual(page('examples/haproxy-plain.cfg').text.match(rule), rules);
  for (const line of ['hard-stop-after 10s', 'timeout client 24d', 'timeout server 24d'])
    assert.ok(rules.includes(line), line);
});

test('the guides for systemd and Kubernetes give their users the same permissions', () => {
  const users = (name: string) =>
    page(`docs/operating/${name}.md`)
      .text.replaceAll('secrets/', '')
      .match(/^ACL SETUSER (app|backup) .*/gm)!;
  assert.equal(users('production').length, 2);
  assert.deepEqual(users('kubernetes'), users('production'));
});
