import { statSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { checkPasswordFile } from '../nodejs/settings/password.ts';
import { systemText } from '../nodejs/system-error.ts';
import type { SecretStatus } from '../protocol/status.ts';
import { peerSecretIn } from './settings/peer-secret.ts';

const LOOK_MS = 2000;

/** The files from which a node has read its secrets; null: there is none. */
export interface SecretPaths {
  readonly peerSecret: string | null;
  readonly oldPeerSecret: string | null;
  readonly adminPassword: string | null;
}

/** A node reads its secrets only at its start. This finds out whether the next would fail on them. */
export class SecretWatch {
  status: SecretStatus = { secretError: null, changedSecretFile: null };
  private readonly peerFiles: readonly string[];
  private readonly passwordFiles: readonly string[];
  private readonly used: Uint8Array | null;
  private isStopped = false;

  /** @param used the peer secret that the node runs with */
  constructor(paths: SecretPaths | undefined, used: Uint8Array | null) {
    this.peerFiles = [paths?.peerSecret, paths?.oldPeerSecret].filter(canBeReadAgain);
    this.passwordFiles = [paths?.adminPassword].filter(canBeReadAgain);
    this.used = canBeReadAgain(paths?.peerSecret) ? used : null;
    if (this.peerFiles.length + this.passwordFiles.length > 0) this.lookLater();
  }

  stop(): void {
    this.isStopped = true;
  }

  /** One look at a time, because a file system that hangs blocks a thread that the disk needs. */
  private lookLater(): void {
    if (this.isStopped) return;
    setTimeout(() => void this.look().then(() => this.lookLater()), LOOK_MS).unref();
  }

  async look(): Promise<void> {
    const { peerFiles, used } = this;
    try {
      const secrets: Uint8Array[] = [];
      for (const file of peerFiles) secrets.push(peerSecretIn(await read(file), file));
      for (const file of this.passwordFiles) checkPasswordFile(await read(file), file);
      // During a rotation, the secret in use has become the old one, which the node would still accept.
      const isKept = used === null || secrets.some((secret) => Buffer.compare(secret, used) === 0);
      this.status = { secretError: null, changedSecretFile: isKept ? null : peerFiles[0]! };
    } catch (error) {
      this.status = { secretError: (error as Error).message, changedSecretFile: null };
    }
  }
}

/** A pipe gives its contents only once. */
export function canBeReadAgain(file: string | null | undefined): file is string {
  try {
    return typeof file === 'string' && statSync(file).isFile();
  } catch {
    return true;
  }
}

const read = (file: string): Promise<Buffer> =>
  readFile(file).catch((error: NodeJS.ErrnoException) => {
    throw new Error(`can't read ${file}: ${systemText(error)}`);
  });
