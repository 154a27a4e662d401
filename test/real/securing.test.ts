import assert from 'node:assert/strict';
import { cpSync, rmSync } from 'node:fs';
import { after, before, it } from 'node:test';
import { GuidePage } from './guide-page.ts';
import { OPERATOR, Site } from './site.ts';

const page = new GuidePage('docs/operating/production.md');
const HOSTS = '--hosts 10.0.0.1,10.0.0.2,10.0.0.3';

const skip = process.platform === 'win32';
let site: Site;
before(async () => {
  site = await Site.create(page, { '/var/lib/dkvs': 'data', '/etc/dkvs': 'secrets' });
});
after(() => site.close());

it('the page "Securing a cluster" leads to a cluster with TLS and users', { skip }, async () => {
  const [secrets] = page.stepsOf('Create the secrets', 1);
  await site.run({ ...secrets!, script: secrets!.script.replace(HOSTS, '--hosts 127.0.0.1') });
  const machines = ['n1', 'n2', 'n3'];
  for (const machine of machines) {
    cpSync(site.file(OPERATOR, 'secrets'), site.file(machine, 'secrets'), { recursive: true });
    rmSync(site.file(machine, 'secrets/ca-key.pem'));
  }
  const [serve] = page.stepsOf('Start the nodes', 1);
  await site.runOnEach(serve!, ...machines);
  for (const section of [
    'Log in as the administrator',
    'Create users',
    'Connect the applications',
  ]) {
    for (const step of page.stepsOf(section, 1)) await site.run(step);
  }
  const [renew, join] = page.stepsOf('Add a node', 2);
  const local = renew!.script.replace(/--hosts \S+/, '--hosts 127.0.0.1');
  await site.run({ ...renew!, script: local });
  cpSync(site.file(OPERATOR, 'secrets'), site.file('n4', 'secrets'), { recursive: true });
  await site.run(join!);
  assert.deepEqual(page.left, []);

  const refused = async (command: string, reason: string) => {
    await site.run({ script: `${command} 2>&1 | grep -q '${reason}'`, shown: null });
  };
  await refused('dkvs get app:greeting', 'NOAUTH');
  await refused('dkvs get other --user app --password-file app-password', 'NOPERM');
  await refused('dkvs del app:greeting --user report --password-file report-password', 'NOPERM');
  await refused(
    'dkvs get app:greeting --tls=off --timeout 5s',
    'only accepts connections with TLS',
  );
});
