// `npm run packages [NAMES] [--kills N]`: runs the quick starts of popular npm packages against a
// real cluster, kills its leader, and writes the table of docs/from-redis/packages.md.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { checkout } from '../checkout.mjs';
import { installExtraTools } from '../install/extra-tools.mjs';
import { RESULTS, writePackageTable } from './table.mjs';
import { tryPackages } from './trial.mjs';

/** Where the packages are installed. */
const FOLDER = join(checkout, 'build', 'packages');
const HELP = `npm run packages [-- NAMES] [OPTIONS]

Installs popular npm packages into build/packages/, runs the quick start of each with a real cluster,
and measures how long it waits or fails after \`kill -9\` of the leader. Plain clients connect to a
gateway, where no call may fail. Writes bench/results/packages.json and the table of
docs/from-redis/packages.md. NAMES limits this to packages whose names contain one of them.
Fails if a package doesn't work.

  --kills N    leaders to kill for each client (3)
  --gateway    only the plain clients, which connect to a gateway
  --install    only install the packages, for the test of job queues`;

/** @returns {Promise<number>} the exit code. */
export async function runPackages(args) {
  const { values, positionals } = parseArgs({
    args,
    allowPositionals: true,
    options: {
      kills: { type: 'string', default: '3' },
      gateway: { type: 'boolean', default: false },
      install: { type: 'boolean', default: false },
      help: { type: 'boolean', short: 'h', default: false },
    },
  });
  if (values.help) {
    console.log(HELP);
    return 0;
  }
  const kills = Number(values.kills);
  if (!Number.isInteger(kills) || kills < 1) {
    console.error('--kills must be a positive integer');
    return 2;
  }
  installExtraTools('packages');
  if (values.install) return 0;
  const { clients, packages } = await import('../../test/packages/list.mjs');
  const wanted = ({ name }) =>
    positionals.length === 0 || positionals.some((p) => name.includes(p));
  const before = JSON.parse(readFileSync(RESULTS, 'utf8'));
  const chosen = clients.filter(({ isPlain }) => isPlain || !values.gateway);
  const isRenewed = (result) => wanted(result) && chosen.some(({ name }) => name === result.client);
  const results = before.filter(
    (result) => packages.some(({ name }) => name === result.name) && !isRenewed(result),
  );
  let code = 0;
  for (const client of chosen) {
    const accepts = (p) =>
      p.libraries.includes(client.library) && (client.isPlain || !p.isOnlyPlain);
    const tried = packages.filter((p) => accepts(p) && wanted(p));
    if (tried.length === 0) continue;
    const outcomes = await tryPackages(FOLDER, tried, client, kills);
    for (const [i, { recoveriesMs, problem }] of outcomes.entries()) {
      const { name } = tried[i];
      results.push({
        name,
        version: versionOf(name),
        client: client.name,
        clientVersion: versionOf(client.package),
        recoveriesMs,
        problem,
      });
      console.log(`${name} with ${client.name}: ${problem ?? `${recoveriesMs.join(', ')} ms`}`);
      if (problem !== null) code = 1;
    }
  }
  writeFileSync(RESULTS, `[\n${results.map((result) => JSON.stringify(result)).join(',\n')}\n]\n`);
  writePackageTable();
  return code;
}

function versionOf(name) {
  return JSON.parse(readFileSync(join(FOLDER, 'node_modules', name, 'package.json'), 'utf8'))
    .version;
}
