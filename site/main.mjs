// Runs `npm run site`. This file imports only what Node.js has, because it runs before the site's tools are
// installed.

import { rm } from 'node:fs/promises';
import { createServer } from 'node:http';
import { extname, posix, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { checkout } from './checkout.mjs';

const PORT = 7091;
const FOLDER = 'build/site';
const HELP = `npm run site [-- OPTIONS]

Builds the manual as a web site, with search and the playground, and serves it on this computer.

  --build      write the files to ${FOLDER} instead, for any web server
  --out DIR    write them to this folder instead. Other files in it stay
  --base PATH  the path of the site on its server, such as /dkvs/ (/)
  --port N     the port (${PORT})`;
const OPTIONS = {
  build: { type: 'boolean', default: false },
  out: { type: 'string' },
  base: { type: 'string', default: '/' },
  port: { type: 'string', default: String(PORT) },
  help: { type: 'boolean', short: 'h', default: false },
};
const TYPES = {
  '.html': 'text/html; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.json': 'application/json',
  '.png': 'image/png',
  '.svg': 'image/svg+xml',
};

/**
 * @param {string[]} args
 * @param {() => Promise<void>} prepare installs the site's tools, and builds what the site contains
 */
export async function runSite(args, prepare) {
  const { values } = parseArgs({ args, options: OPTIONS });
  if (values.help) return console.log(HELP);
  const port = Number(values.port);
  if (!Number.isInteger(port) || port < 0 || port > 65_535) {
    throw new Error(`--port must be a number from 0 to 65535, not ${values.port}`);
  }
  if (!/^[\w./~-]*$/.test(values.base)) {
    throw new Error(`--base must be a path, such as /dkvs/, not ${values.base}`);
  }
  if (values.out === '') throw new Error('--out must name a folder');
  const base = posix.join('/', values.base, '/');
  await prepare();
  const { buildSite, writeFiles } = await import('./build.mjs');
  const files = await buildSite(base);
  if (!values.build && values.out === undefined) return serve(files, base, port);
  const folder = resolve(checkout, values.out ?? FOLDER);
  // A folder that the user has named may hold other files.
  if (values.out === undefined) await rm(folder, { recursive: true, force: true });
  writeFiles(folder, files);
  console.log(`The site is in ${folder}. Any web server can deliver it at ${base}`);
}

/** Delivers files as a host of static sites does. */
function serve(files, base, port) {
  const fileAt = (path) => (path.startsWith(base) && files.get(path.slice(base.length))) || null;
  const server = createServer(({ url }, response) => {
    const path = posix.normalize(url.replace(/\?.*/, '')).replace(/\/$/, '/index.html');
    if (fileAt(`${path}/index.html`) !== null) {
      response.writeHead(302, { Location: `${path}/` }).end();
      return;
    }
    const file = fileAt(path);
    const type = TYPES[file === null ? '.html' : extname(path)] ?? 'application/octet-stream';
    response.writeHead(file === null ? 404 : 200, { 'Content-Type': type });
    response.end(file ?? files.get('404.html'));
  });
  server.on('error', (error) => {
    if (error.code !== 'EADDRINUSE' || port === 0) throw error;
    console.log(`Port ${port} is in use, so another one is taken.`);
    serve(files, base, 0);
  });
  server.listen(port, '127.0.0.1', () => {
    console.log(`The manual: http://127.0.0.1:${server.address().port}${base} (Ctrl-C ends it)`);
  });
}
