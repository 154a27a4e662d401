import fs from 'node:fs';
import { dirname } from 'node:path';

// An operator may run `dkvs` as root on the data directory or the archive of a service. The service
// couldn't use files of root, so root gives each file that it creates there to the directory's owner.

const ROOT = 0;

/** The user who gets a new file at this path; null if the file stays with this process's user. */
function heirOf(file: string): fs.Stats | null {
  if (process.geteuid?.() !== ROOT) return null;
  const directory = fs.statSync(dirname(file));
  return directory.uid === ROOT ? null : directory;
}

/** Creates or truncates a private file. @returns its descriptor @throws what node:fs throws */
export function createOwnedFile(file: string): number {
  const heir = heirOf(file);
  if (heir === null || fs.lstatSync(file, { throwIfNoEntry: false }) !== undefined)
    return fs.openSync(file, 'w+', 0o600);
  // An exclusive creation follows no link, so no existing file changes its owner.
  const descriptor = fs.openSync(file, 'wx+', 0o600);
  ifAllowed(() => fs.fchownSync(descriptor, heir.uid, heir.gid));
  return descriptor;
}

/** Gives a socket that this process has just created to the owner of its directory. */
export function handOverSocket(file: string): void {
  ifAllowed(() => {
    const heir = heirOf(file);
    if (heir !== null) fs.lchownSync(file, heir.uid, heir.gid);
  });
}

function ifAllowed(changeOwner: () => void): void {
  try {
    changeOwner();
  } catch {
    // In a container or on a network volume, root may lack the right. The file is still usable for root.
  }
}
