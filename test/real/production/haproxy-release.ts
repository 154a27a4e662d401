import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { commitOf } from '../../releases.ts';
import { PATIENT } from '../program.ts';
import { buildRelease, type Release } from '../upgrade-build.ts';
import { type Deployment, NODES, NPM_FOLDER } from './deployment.ts';
import { Guide } from './guide.ts';

/** The last release whose guide put HAProxy in front of the nodes. */
export const HAPROXY_RELEASE: Release = commitOf('0.13');

/** Sets up that release as its own guide said: with npm, its units, its file owners and HAProxy. */
export async function setUpHaproxyRelease({ network }: Deployment): Promise<void> {
  const [, program] = await buildRelease(HAPROXY_RELEASE);
  const checkout = join(program!, '../..');
  const guide = new Guide(
    readFileSync(join(checkout, 'docs/operating/production.md'), 'utf8'),
    '022',
  );
  const tarball = join(network.directory, /dkvs-[\d.]+\.tgz/.exec(guide.text)![0]);
  const files = ['package.json', 'bin', 'build/bundles', 'examples'];
  execFileSync(
    'tar',
    ['-czf', tarball, '--exclude=compiled', '--transform=s,^,package/,', ...files],
    { cwd: checkout },
  );
  const install = async (name: string) => {
    const machine = await network.add(name);
    machine.upload([tarball]);
    await guide.follow(machine, 'Install');
  };
  await Promise.all(['ops', ...NODES].map(install));
  const [ops, app] = [network.get('ops'), await network.add('app1')];
  await guide.follow(ops, 'Create the secrets');
  await ops.run('rm /etc/dkvs/ca-key.pem');
  for (const node of NODES.map((name) => network.get(name))) {
    ops.copy(['/etc/dkvs'], node, '/etc');
    await guide.follow(node, 'Start the nodes');
  }
  await guide.follow(ops, 'Start the nodes', 1);
  await guide.follow(ops, 'Create users');
  ops.copy(['app-password', '/etc/dkvs/ca.pem', `${NPM_FOLDER}/examples/haproxy.cfg`], app, '.');
  await guide.follow(app, 'Start HAProxy');
  await guide.follow(app, 'Connect with a rediss:// URL');
  await ops.run(`systemctl set-environment DKVS_TIMEOUT=${PATIENT.DKVS_TIMEOUT}`);
  for (const heading of ['Monitor it', 'Schedule backups'])
    for (const index of [0, 1]) await guide.follow(ops, heading, index);
  await guide.follow(ops, 'Archive every write');
}
