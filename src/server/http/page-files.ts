import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { packageRoot } from '../../nodejs/package-root.ts';
import { pageFiles } from '../../page/delivery.ts';

/** A file of the live page, as the browser gets it. */
export interface LoadedFile {
  readonly type: string;
  readonly bytes: Uint8Array;
  readonly etag: string;
}

const MISSING = '<!doctype html><title>DKVS</title>The files of the live page are missing.';

/** The files of the live page, by their path. The metrics and health checks work even if these files are
 *  missing. */
export function loadPageFiles(): ReadonlyMap<string, LoadedFile> {
  const files = new Map([['/', loaded('text/html; charset=utf-8', Buffer.from(MISSING))]]);
  for (const { path, file, type } of pageFiles) {
    const place = new URL(file, packageRoot);
    if (existsSync(place)) files.set(path, loaded(type, readFileSync(place)));
  }
  return files;
}

/** The folder into which the build puts the playground, and the path under which it is served. */
const PLAYGROUND = new URL('build/playground/', packageRoot);
export const PLAYGROUND_PATH = '/playground/';

const TYPES: Readonly<Record<string, string>> = {
  html: 'text/html; charset=utf-8',
  css: 'text/css; charset=utf-8',
  js: 'text/javascript; charset=utf-8',
  svg: 'image/svg+xml',
};

/**
 * A file of the playground, read only when a browser asks for it: few visitors do, and it is large.
 * Null: there is none with this name.
 */
export function loadPlaygroundFile(path: string): LoadedFile | null {
  const name = path.slice(PLAYGROUND_PATH.length) || 'index.html';
  const type = TYPES[name.slice(name.lastIndexOf('.') + 1)];
  if (type === undefined || !/^[\w-]+\.\w+$/.test(name)) return null;
  const place = new URL(name, PLAYGROUND);
  return existsSync(place) ? loaded(type, readFileSync(place)) : null;
}

function loaded(type: string, bytes: Uint8Array): LoadedFile {
  const digest = createHash('sha256').update(bytes).digest('base64url').slice(0, 22);
  return { type, bytes, etag: `"${digest}"` };
}
