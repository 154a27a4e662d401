import { createHash, randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { hostname } from 'node:os';
import { basename, dirname, sep } from 'node:path';
import { bootId, processNamespace } from '../lock/process-identity.ts';

/*
 * Writes a file that gets its name only when it is complete and durable.
 *
 * Until then it is a *fragment* next to its destination, named `FILE.dkvs-MACHINE-PID-RANDOM.part`. No
 * two runs use the same name, so a run can publish only what it wrote itself.
 *
 * A killed run leaves its fragment behind, so every run first sweeps its directory. It removes the
 * fragments of processes that have ended. It can't see the processes of other machines and containers, so
 * it removes their fragments after a day without a change. A wrong removal can't corrupt a file: the run
 * that has lost its fragment fails when it publishes.
 */

const FRAGMENT = /^(.*)\.dkvs-([0-9a-f]{8})-(\d+)-[0-9a-f]{8}\.part$/s;
const ABANDONED_MS = 24 * 3_600_000;
/** The name of a fragment has at most this many bytes of the file's name, so that it stays below the
 *  usual limit of 255. */
const STEM_BYTES_MAX = 200;
/** The user who can read every file. */
const ROOT = 0;

/** The fragment of another run. */
export interface Fragment {
  readonly path: string;
  /** Whether it has the same destination as the file that found it. */
  readonly isOfSameFile: boolean;
  /** The time since its last change. */
  readonly idleMs: number;
  /** False if its run may still be active, or if this user can't remove it. */
  readonly wasRemoved: boolean;
}

/** A file that is being written. Its methods throw what node:fs throws. */
export class PendingFile {
  /** The fragments of other runs that were in the directory when this file was begun. */
  readonly others: readonly Fragment[];
  private readonly path: string;
  /** The directory with a final separator, or '' for the working directory. It isn't normalized, because
   *  that would change the meaning of `..` after a symbolic link. */
  private readonly directory: string;
  private readonly fragment: string;
  private descriptor: number | null;
  private length = 0;

  constructor(path: string, mode = 0o600) {
    const name = path.endsWith('/') || path.endsWith(sep) ? '' : basename(path);
    const stem = stemOf(name);
    const own = `${stem}.dkvs-${machineId()}-${process.pid}-${randomBytes(4).toString('hex')}.part`;
    this.path = path;
    this.directory = path.slice(0, path.length - name.length);
    this.fragment = this.directory + own;
    this.descriptor = fs.openSync(this.fragment, 'wx', 0o600);
    try {
      if (mode !== 0o600) fs.fchmodSync(this.descriptor, mode);
    } catch (error) {
      this.discard();
      throw error;
    }
    // The sweep comes after the creation, so at least one of two simultaneous runs sees the other.
    this.others = sweep(this.directory, stem, own);
  }

  /** Takes the owner, group and mode of the file that this one will replace, so that the same users can
   *  read it. Does nothing if there is none. @throws Error if somebody would lose that right */
  inheritAccess(): void {
    const old = fs.statSync(this.path, { throwIfNoEntry: false });
    if (old === undefined) return;
    const descriptor = this.descriptor!;
    succeeds(() => fs.fchownSync(descriptor, -1, old.gid));
    succeeds(() => fs.fchownSync(descriptor, old.uid, -1));
    const own = fs.fstatSync(descriptor);
    const { S_IRGRP, S_IROTH } = fs.constants;
    const ownerLoses = own.uid !== old.uid && old.uid !== ROOT;
    const groupLoses = own.gid !== old.gid && (old.mode & S_IRGRP) !== 0;
    if ((ownerLoses || groupLoses) && (old.mode & S_IROTH) === 0)
      throw new Error(`${this.path} would get another owner or group. Run this as root`);
    fs.fchmodSync(descriptor, old.mode & 0o777);
  }

  write(bytes: Uint8Array): void {
    for (let at = 0; at < bytes.length;) {
      at += fs.writeSync(this.descriptor!, bytes, at, bytes.length - at, this.length + at);
    }
    this.length += bytes.length;
  }

  /** Discards what was written. */
  truncate(): void {
    fs.ftruncateSync(this.descriptor!, 0);
    this.length = 0;
  }

  /** Makes the contents durable, and ends the writing. A full disk is noticed here at the latest. */
  seal(): void {
    if (this.descriptor === null) return;
    fs.fsyncSync(this.descriptor);
    this.close();
  }

  /**
   * Seals the file, gives it its name, and makes the name durable.
   * @returns false if the name is taken and `existing` is `keep`
   */
  publish(existing: 'replace' | 'keep'): boolean {
    this.seal();
    if (existing === 'replace') fs.renameSync(this.fragment, this.path);
    else if (!renameUnlessTaken(this.fragment, this.path)) return false;
    syncDirectory(this.directory || '.');
    return true;
  }

  /** Removes the fragment, if it still exists. It must always be called last, and never throws. */
  discard(): void {
    succeeds(() => this.close());
    succeeds(() => fs.unlinkSync(this.fragment));
  }

  private close(): void {
    const { descriptor } = this;
    this.descriptor = null;
    if (descriptor !== null) fs.closeSync(descriptor);
  }
}

/** Makes the names in a directory durable, unless the system can't: Windows and some network file systems
 *  don't sync directories, and a user may have the permission to write one but not to read it. */
export function syncDirectory(directory: string): void {
  let descriptor: number | null = null;
  try {
    descriptor = fs.openSync(directory, 'r');
    fs.fsyncSync(descriptor);
  } catch (error) {
    const { code = '' } = error as NodeJS.ErrnoException;
    if (!['EACCES', 'EINVAL', 'EISDIR', 'ENOTSUP', 'EPERM'].includes(code)) throw error;
  } finally {
    if (descriptor !== null) fs.closeSync(descriptor);
  }
}

/** Makes the path to a directory durable. Each part may be new, even if another command created it. */
export function syncPath(directory: string): void {
  for (let at = fs.realpathSync(directory); at !== dirname(at); at = dirname(at)) {
    if (fs.statSync(at).dev !== fs.statSync(dirname(at)).dev) break;
    syncDirectory(dirname(at));
  }
}

/** Creating a hard link fails if the name is taken, so no file can appear between a check and the
 *  renaming. Only a file system without hard links needs such a check. */
function renameUnlessTaken(from: string, to: string): boolean {
  if (succeeds(() => fs.linkSync(from, to))) fs.rmSync(from, { force: true });
  else if (fs.lstatSync(to, { throwIfNoEntry: false }) === undefined) fs.renameSync(from, to);
  else return false;
  return true;
}

/** Lists the fragments in a directory except `own`, and removes those that are abandoned. */
function sweep(directory: string, stem: string, own: string): readonly Fragment[] {
  const found: Fragment[] = [];
  let names: readonly string[] = [];
  succeeds(() => {
    names = fs.readdirSync(directory || '.');
  });
  for (const name of names) {
    const [, itsStem, machine, pid] = FRAGMENT.exec(name) ?? [];
    if (pid === undefined || name === own) continue;
    const path = directory + name;
    // The other run may publish or remove its fragment at any time.
    succeeds(() => {
      const idleMs = Date.now() - fs.lstatSync(path).mtimeMs;
      const isAbandoned =
        idleMs > ABANDONED_MS || (machine === machineId() && hasEnded(Number(pid)));
      const wasRemoved = isAbandoned && succeeds(() => fs.rmSync(path, { force: true }));
      found.push({ path, isOfSameFile: itsStem === stem, idleMs, wasRemoved });
    });
  }
  return found;
}

/** Identifies the group of processes that see each other under the same process ids. */
function machineId(): string {
  const facts = `${hostname()} ${bootId()} ${processNamespace()}`;
  return createHash('sha256').update(facts).digest('hex').slice(0, 8);
}

function hasEnded(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ESRCH';
  }
}

function stemOf(name: string): string {
  const characters = [...name];
  while (Buffer.byteLength(characters.join('')) > STEM_BYTES_MAX) characters.pop();
  return characters.join('');
}

function succeeds(work: () => void): boolean {
  try {
    work();
    return true;
  } catch {
    return false;
  }
}
