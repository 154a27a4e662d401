// The table of docs/from-redis/packages.md, from the measurements of `npm run packages`.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { clients, packages } from '../../test/packages/list.mjs';
import { checkout } from '../checkout.mjs';

export const RESULTS = join(checkout, 'bench', 'results', 'packages.json');
const PAGE = join(checkout, 'docs', 'from-redis', 'packages.md');
const SECTION = /(<!-- packages -->\n)[\s\S]*(<!-- \/packages -->)/;

/**
 * @param {string} page
 * @param {{ name: string, version: string, client: string, clientVersion: string,
 *   recoveriesMs: number[], problem: string | null }[]} results
 * @returns {string} the page with a current table
 */
export function withPackageTable(page, results) {
  const rows = packages.map(({ name }) => {
    const own = results.filter((result) => result.name === name);
    const cells = clients.map((client) =>
      cellOf(own.find((result) => result.client === client.name)),
    );
    return [name, own[0]?.version ?? '', ...cells];
  });
  const heads = clients.map(({ name }) => {
    const [library, kind] = name.split(' ');
    const version = results.find(({ client }) => client === name)?.clientVersion ?? '';
    return `${library} ${version} \`${kind}\``;
  });
  const lines = [['package', 'version', ...heads], Array(2 + clients.length).fill('---'), ...rows];
  const table = lines.map((cells) => `| ${cells.join(' | ')} |\n`).join('');
  return page.replace(SECTION, (_, open, close) => `${open}${table}${close}`);
}

/** Empty if the package doesn't support the client. */
function cellOf(result) {
  if (result === undefined) return '';
  return result.problem === null ? 'works' : '**fails**';
}

export function writePackageTable() {
  const results = JSON.parse(readFileSync(RESULTS, 'utf8'));
  writeFileSync(PAGE, withPackageTable(readFileSync(PAGE, 'utf8'), results));
}
