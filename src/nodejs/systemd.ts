import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import type { Log } from '../platform/log.ts';
import type { Environment } from './settings/environment.ts';

/** A start that takes longer is waiting for something, such as a long log or a cluster to join. */
const WAITING_MS = 5000;

/**
 * Tells systemd that the start of a `Type=notify` service has succeeded. `systemctl start` returns then,
 * and fails if the process ends earlier. A start that is only waiting counts as a success, so that it
 * blocks neither the operator nor the boot.
 */
export class StartNotice {
  private readonly env: Environment;
  private readonly log: Log;
  /** null if no notice is due. */
  private timer: NodeJS.Timeout | null = null;

  constructor(env: Environment, log: Log) {
    this.env = env;
    this.log = log;
    if (env['NOTIFY_SOCKET']) this.timer = setTimeout(() => this.send(), WAITING_MS).unref();
  }

  send(): void {
    if (this.timer === null) return;
    this.cancel();
    // Node.js has no datagram sockets for paths.
    execFile('systemd-notify', ['--ready'], { env: this.env }, (error) => {
      if (error === null) return;
      const message = `Can't tell systemd that the start has succeeded: ${error.message.trim()}`;
      this.log({ level: 'warn', event: 'systemd', message, fields: {} });
    });
  }

  cancel(): void {
    if (this.timer !== null) clearTimeout(this.timer);
    this.timer = null;
  }
}

/** Whether systemd has started this very process. Its children inherit the variable. */
export const isMainProcess = (env: Environment): boolean =>
  env['SYSTEMD_EXEC_PID'] === String(process.pid);

/** The system service whose main process this is, such as `dkvs`; null if there is none. */
export function ownService(env: Environment): string | null {
  if (!isMainProcess(env)) return null;
  try {
    return serviceIn(readFileSync('/proc/self/cgroup', 'utf8'));
  } catch {
    return null;
  }
}

/** @param cgroups as in /proc/self/cgroup */
export const serviceIn = (cgroups: string): string | null =>
  /\/system\.slice\/(?:[^/\n]+\.slice\/)*([^/\n]+)\.service$/m.exec(cgroups)?.[1] ?? null;
