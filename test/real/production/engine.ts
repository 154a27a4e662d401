import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { ROOT } from '../../structure/sources.ts';
import { STEADY } from '../timing.ts';
import type { Machine } from './machines.ts';

const NODE_IMAGE = 'docker.io/library/node:26-bookworm-slim';

/** A machine may be unable to raise its limits, and its cgroups have no controllers. */
const settings = (files: string, processes: string) => `[containers]
default_ulimits = ["nofile=${files}", "nproc=${processes}"]
cgroups = "disabled"
env = ${JSON.stringify(Object.entries(STEADY).map(([name, value]) => `${name}=${value}`))}
`;

async function configurePodman(machine: Machine): Promise<void> {
  const limits = await machine.run('ulimit -Hn; ulimit -Hu');
  const [files, processes] = limits.replaceAll('unlimited', '-1').split('\n');
  writeFileSync(machine.file('/etc/containers/containers.conf'), settings(files!, processes!));
}

/** Creates an image with nothing but one of the machine's programs. */
export async function importProgram(machine: Machine, image: string, path: string): Promise<void> {
  await configurePodman(machine);
  await machine.run(`tar -hc ${path} $(ldd ${path} | grep -o '/[^ ]*') | podman import - ${image}`);
}

/** Lets `docker` and `docker compose` use podman, with stand-ins for the examples' base images. */
export async function startEngine(machine: Machine): Promise<void> {
  await configurePodman(machine);
  const archive = machine.file('/tmp/node.tar');
  execFileSync('tar', [
    ...['-cf', archive, '-C', process.env['BASE_IMAGE']!, '.'],
    ...[
      '-C',
      process.env['BASE_IMAGE_NPM_CACHE']!,
      '--transform=s|^_cacache|root/.npm/&|',
      '_cacache',
    ],
  ]);
  await machine.run(`
export DOCKER_HOST=unix:///run/podman/podman.sock DOCKER_BUILDKIT=0
    path='ENV PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'
    podman import -c "$path" -c 'ENV npm_config_offline=true' /tmp/node.tar ${NODE_IMAGE}
    rm /tmp/*.tar
    systemctl start podman.socket`);
}

/** Fills the machine's home like a fresh clone, but with the changes that aren't committed. */
export function copyCheckout(machine: Machine): void {
  const script = `git ls-files -z --cached --others --exclude-standard |
    tar -c --null --files-from - --ignore-failed-read | tar -xC "$0"`;
  execFileSync('sh', ['-c', script, machine.home], { cwd: ROOT });
}
