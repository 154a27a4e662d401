// Builds the site: it writes the pages into a temporary folder, runs VitePress there, and adds the playground.

import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join, sep } from 'node:path';
import process from 'node:process';
import { build } from 'vitepress';
import { checkout } from './checkout.mjs';
import { homePage } from './home.mjs';
import { LIBRARY, libraryReference } from './library.mjs';
import { sidebarOf } from './navigation.mjs';
import { collectPages } from './pages.mjs';

const SITE = join(checkout, 'site');
const PLAYGROUND_PAGE = 'docs/start/playground.md';
/** With a target, so that VitePress doesn't look for a page of its own. */
const PLAYGROUND_BUTTON =
  '<p><a class="button" href="../../playground/" target="_self">Open the playground</a></p>';
const GUIDE =
  '<p>The <a href="../src/raft/">guide to the core</a> leads from each rule to its code.</p>';

const read = (path) => readFileSync(join(checkout, path), 'utf8');

/**
 * @param {string} base the path at which a web server will deliver the site, such as `/dkvs/`
 * @returns {Promise<Map<string, Uint8Array | string>>} the static files, by path
 */
export async function buildSite(base) {
  // Below site/, so that the pages find Vue. VitePress also looks for it from the working directory.
  mkdirSync(join(SITE, 'build'), { recursive: true });
  const scratch = mkdtempSync(join(SITE, 'build', 'pages-'));
  process.chdir(SITE);
  const clean = () => rmSync(scratch, { recursive: true, force: true });
  const interrupt = (signal) => {
    clean();
    process.kill(process.pid, signal);
  };
  process.once('SIGINT', interrupt).once('SIGTERM', interrupt);
  try {
    writeFiles(scratch, await sources(scratch, base));
    await build(scratch);

    return new Map([
      ...filesIn(join(scratch, '.vitepress', 'dist'), ''),
      ...filesIn(join(checkout, 'build', 'playground'), 'playground/').map(withManual),
    ]);
  } finally {
    process.off('SIGINT', interrupt).off('SIGTERM', interrupt);
    clean();
  }
}

/** @param {Iterable<[string, Uint8Array | string]>} files by path */
export function writeFiles(folder, files) {
  for (const [path, content] of files) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), content);
  }
}

/** By itself, the playground can only say where the manual is. On the site, it links to it. */
function withManual([path, content]) {
  if (!path.endsWith('.html')) return [path, content];
  const html = String(content).replace('code.html#manual', '../docs/start/playground.html');
  return [path, html.replace(/<p id="manual">.*?<\/p>/s, GUIDE)];
}

function filesIn(folder, prefix) {
  return readdirSync(folder, { recursive: true })
    .filter((path) => statSync(join(folder, path)).isFile())
    .map((path) => [prefix + path.replaceAll(sep, '/'), readFileSync(join(folder, path))]);
}

/** By path: all that VitePress reads. */
async function sources(scratch, base) {
  const { list, pages } = await libraryReference(scratch);
  const sidebar = sidebarOf(read('docs/README.md'), new Map([[`${LIBRARY}.md`, pages]]));
  const generated = new Map([
    ['README.md', homePage(read('README.md'), sidebar)],
    [PLAYGROUND_PAGE, read(PLAYGROUND_PAGE).replace(/^# .*/, `$&\n\n${PLAYGROUND_BUTTON}`)],
    [`${LIBRARY}.md`, `${read(`${LIBRARY}.md`)}\n${list}`],
    ...pages.map(({ path, text }) => [path, `---\npageClass: library\n---\n\n${text}`]),
  ]);
  const site = { base, description: JSON.parse(read('package.json')).description, sidebar };
  const config = `import { configOf } from '../../../config.mjs';
    export default configOf(${JSON.stringify(site)});`;
  const theme = `export { siteTheme as default } from '../../../../theme.mjs';`;
  return [
    ...collectPages(generated),
    ['public/icon.svg', read('src/page/icon.svg')],
    ['.vitepress/config.mjs', config],
    ['.vitepress/theme/index.js', theme],
  ];
}
