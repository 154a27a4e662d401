// A checkout needs the script `prepare`, so that npm builds it when a project installs it as a folder or
// from a git URL. The packed file is built already, but npm would warn about that script at each install.
// npm packs package.json as it is on the disk, so the script has another name there while npm packs.

import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';

const [IN_CHECKOUT, IN_PACKAGE] = ['"prepare":', '"prepare-checkout":'];

/** @param {string} root */
export const hidePrepare = (root) => renameScript(root, IN_CHECKOUT, IN_PACKAGE);

/** This also mends a checkout in which an earlier packing was interrupted. @param {string} root */
export const restorePrepare = (root) => renameScript(root, IN_PACKAGE, IN_CHECKOUT);

function renameScript(root, from, to) {
  const path = join(root, 'package.json');
  const text = readFileSync(path, 'utf8');
  if (!text.includes(from)) return;
  // Another process may read the file at any moment, so it is replaced in one step.
  const copy = `${path}.${process.pid}`;
  try {
    writeFileSync(copy, text.replace(from, to));
  } catch (error) {
    // A read-only checkout can still be packed, and npm's warning is harmless.
    if (['EACCES', 'EPERM', 'EROFS'].includes(error.code)) return;
    throw error;
  }
  renameSync(copy, path);
}
