// Builds the playground (src/playground-page) in build/playground: static files for any web server.
// `npm run playground` serves them on this computer, and `npm run playground -- --out DIR` copies them.
//
// Each rule that visitors can switch off has a script of its own, in which one module differs: it has a
// planted bug of test/mutants. The scripts share all modules that don't depend on that one.

import { cpSync, readdirSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { dirname, extname, join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { build } from 'esbuild';
import { checkout } from '../checkout.mjs';
import { patched, readPatch } from '../mutants/patch.mjs';
import { codePages, removedCode } from './code.mjs';

const WORKER = 'src/playground-page/worker.ts';
const FILES = {
  'icon.svg': 'src/page/icon.svg',
  'board.css': 'src/playground-page/board.css',
  'code.css': 'src/playground-page/code.css',
  'panels.css': 'src/playground-page/panels.css',
  'playground.css': 'src/playground-page/playground.css',
};
/** Links of `dkvs sim` name it. */
const PORT = 7090;
const HELP = `npm run playground [-- OPTIONS]

Serves the playground on this computer: a whole DKVS cluster in the browser.

  --port N     the port (${PORT})
  --out DIR    write the files into this folder instead, for any web server`;
const TYPES = {
  '.html': 'text/html; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.svg': 'image/svg+xml',
};

/** @param {string} root */
export async function bundlePlayground(root) {
  const { PLAYGROUND_POLICY } = await importSource(root, 'src/page/delivery.ts');
  const folder = join(root, 'build', 'playground');
  const files = await bundleClusters(root, WORKER, {
    outdir: folder,
    minify: true,
    entryPoints: [
      { in: 'src/playground-page/main.ts', out: 'main' },
      { in: 'src/playground-page/theme.ts', out: 'theme' },
    ],
  });
  const read = (file) => readFileSync(join(root, file), 'utf8');
  const html = (name) => read(`src/playground-page/${name}`).replace('POLICY', PLAYGROUND_POLICY);
  const switches = await switchesIn(root);
  const pages = [
    [
      'index.html',
      html('index.html').replace('<!-- removed -->', () => removedCode(root, switches)),
    ],
    ...codePages(root, switches, html('code.html')),
  ];
  return [
    ...files,
    ...Object.entries(FILES).map(([name, file]) => ({
      path: join(folder, name),
      text: read(file),
    })),
    ...pages.map(([name, text]) => ({ path: join(folder, name), text })),
  ];
}

/** @returns {Promise<import('./code.mjs').Switch[]>} */
async function switchesIn(root) {
  const { RULES } = await importSource(root, 'src/playground/rules.ts');
  return Object.entries(RULES).map(([name, { patch, text }]) => {
    const [change] = readPatch(
      readFileSync(join(root, 'test', 'mutants', `${patch}.patch`), 'utf8'),
    );
    return { name, text, ...change };
  });
}

/** Loads a source file, so that this part of the build depends on no other. */
async function importSource(root, file) {
  const options = { bundle: true, format: 'esm', write: false, logLevel: 'silent' };
  const { outputFiles } = await build({ ...options, entryPoints: [join(root, file)] });
  return await import(`data:text/javascript,${encodeURIComponent(outputFiles[0].text)}`);
}

/**
 * Bundles a module that runs a cluster as `cluster.js`, and as `cluster-without-RULE.js` for each rule.
 * @param {string} root
 * @param {string} entry from the root
 * @param {import('esbuild').BuildOptions & { entryPoints: object[] }} options
 */
export async function bundleClusters(root, entry, { entryPoints, ...options }) {
  const importers = importersBelow(join(root, entry));
  const builds = new Map(
    (await switchesIn(root)).map(({ name, hunks, path }) => {
      const module = join(root, path);
      return [name, { module, hunks, changed: dependentsOf(module, importers) }];
    }),
  );
  const broken = [...builds.keys()].map((name) => ({
    in: `without:${name}`,
    out: `cluster-without-${name}`,
  }));
  const { outputFiles } = await build({
    absWorkingDir: root,
    entryPoints: [...entryPoints, { in: entry, out: 'cluster' }, ...broken],
    bundle: true,
    splitting: true,
    format: 'esm',
    platform: 'browser',
    target: 'es2025',
    chunkNames: 'shared-[hash]',
    write: false,
    logLevel: 'silent',
    plugins: [withoutRules(join(root, entry), builds)],
    ...options,
  });
  return outputFiles;
}

/** Resolves modules, and plants the bugs. A module that depends on a changed one exists once per build. */
function withoutRules(entry, builds) {
  return {
    name: 'without rules',
    setup({ onLoad, onResolve }) {
      onResolve({ filter: /^without:/ }, ({ path }) => ({
        path: entry,
        suffix: `?${path.slice('without:'.length)}`,
      }));
      onResolve({ filter: /^\./ }, ({ path, pluginData, resolveDir }) => {
        const target = join(resolveDir, path);
        const isChanged = builds.get(pluginData)?.changed.has(target) === true;
        return { path: target, suffix: isChanged ? `?${pluginData}` : '', pluginData };
      });
      onLoad({ filter: /\.ts$/ }, ({ path, suffix }) => {
        const name = suffix.slice(1);
        const { hunks = [], module } = builds.get(name) ?? {};
        const source = readFileSync(path, 'utf8');
        const contents = path === module ? withoutRule(name, source, hunks) : source;
        return { contents, loader: 'ts', pluginData: name };
      });
    },
  };
}

/** A student who has edited a rule must still be able to build. A test demands that each patch fits. */
function withoutRule(name, source, hunks) {
  try {
    return patched(source, hunks);
  } catch {
    console.error(`dkvs: the playground can't switch off ${name}, because its code was edited`);
    return source;
  }
}

/** By module: those that import it, among all that the worker loads. */
function importersBelow(entry) {
  const importers = new Map([[entry, []]]);
  for (const [importer] of importers) {
    const source = readFileSync(importer, 'utf8');
    for (const [, path] of source.matchAll(
      /^(?:import (?!type)|export |\} ).*?from '(\..+)';$/gm,
    )) {
      const target = join(dirname(importer), path);
      const known = importers.get(target);
      if (known === undefined) importers.set(target, [importer]);
      else known.push(importer);
    }
  }
  return importers;
}

function dependentsOf(module, importers) {
  const found = new Set([module]);
  for (const one of found) for (const importer of importers.get(one) ?? []) found.add(importer);
  return found;
}

/** Runs `npm run playground`. */
export async function runPlayground(args) {
  const options = {
    port: { type: 'string', default: String(PORT) },
    out: { type: 'string' },
    help: { type: 'boolean', short: 'h', default: false },
  };
  const { values } = parseArgs({ args, options });
  const port = Number(values.port);
  if (!Number.isInteger(port) || port < 0 || port > 65_535) {
    throw new Error(`--port must be a number from 0 to 65535, not ${values.port}`);
  }
  if (values.help) {
    console.log(HELP);
    return;
  }
  const folder = join(checkout, 'build', 'playground');
  if (values.out !== undefined) {
    cpSync(folder, resolve(values.out), { recursive: true });
    console.log(`The playground is in ${values.out}. Any web server can deliver it.`);
    return;
  }
  serve(folder, port);
}

function serve(folder, port) {
  const files = new Map(readdirSync(folder).map((name) => [`/${name}`, join(folder, name)]));
  files.set('/', join(folder, 'index.html'));
  const server = createServer((request, response) => {
    const file = files.get(request.url.replace(/\?.*$/, ''));
    if (file === undefined) {
      response.writeHead(404).end('There is nothing at this address.');
      return;
    }
    response.writeHead(200, { 'Content-Type': TYPES[extname(file)], 'Cache-Control': 'no-cache' });
    response.end(readFileSync(file));
  });
  server.on('error', (error) => {
    if (error.code !== 'EADDRINUSE' || port === 0) throw error;
    console.log(`Port ${port} is in use, so another one is taken.`);
    serve(folder, 0);
  });
  server.listen(port, '127.0.0.1', () => {
    console.log(`The playground: http://127.0.0.1:${server.address().port}/ (Ctrl-C ends it)`);
  });
}
