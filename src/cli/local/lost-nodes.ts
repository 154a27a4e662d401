import { dirname } from 'node:path';
import { majorityOf } from '../../base/log/majority.ts';
import { listed } from '../../base/texts.ts';
import type { Login } from '../../client/transport.ts';
import { CliError, ExitCode } from '../../nodejs/exit.ts';
import type { ClientTls } from '../../nodejs/tls/settings.ts';
import { isMemberDirectory } from '../wal/directory.ts';
import { isLostDirectory } from './lost-directory.ts';
import { replaceNode } from './replace-node.ts';
import type { Supervisor } from './supervisor.ts';

/** The nodes of a local cluster that have lost their data directories. They stay down until the user puts
 *  the directory back, or asks for a replacement. */
export class LostNodes {
  /** The lost nodes at the last `look`. */
  names: readonly string[] = [];
  /** The node that is being replaced; null if none is. */
  replacing: string | null = null;
  private readonly supervisor: Supervisor;
  private readonly tls: ClientTls | false;
  private readonly stopping = new AbortController();

  constructor(supervisor: Supervisor, tls: ClientTls | false) {
    this.supervisor = supervisor;
    this.tls = tls;
  }

  /** Examines the data directories. @returns the lost nodes */
  look(): readonly string[] {
    const { supervisor } = this;
    this.names = supervisor.names.filter((name) => {
      const path = supervisor.dataDirectory(name);
      if (supervisor.isRunning(name) && isMemberDirectory(path)) return false;
      const others = supervisor.others(name).map((other) => supervisor.dataDirectory(other));
      return isLostDirectory(path, others);
    });
    return this.names;
  }

  /** How many more nodes may fail; negative if the majority is lost. */
  get spare(): number {
    const { length } = this.supervisor.members;
    return length - this.names.length - majorityOf(length);
  }

  /** The error for a cluster whose `spare` is negative. */
  majorityError(): CliError {
    const paths = this.names.map((name) => this.supervisor.dataDirectory(name));
    return new CliError(
      ExitCode.Other,
      `the data in ${listed(paths)} is lost, and the remaining nodes are not a majority`,
      'Put the directories back, or make a new cluster from the remaining data: dkvs restore ' +
        `${dirname(paths[0]!)} --data ./restored (docs/operating/recovery.md). ` +
        'For a new, empty cluster, choose a different --data directory.',
    );
  }

  /** Replaces a lost node, and waits until it votes. @throws CliError */
  async replace(name: string, login: Login | null): Promise<void> {
    const { supervisor, tls } = this;
    supervisor.checkName(name);
    if (this.replacing !== null)
      throw new CliError(
        ExitCode.Other,
        `${this.replacing} is being replaced`,
        'wait until that is done',
      );
    if (!this.look().includes(name)) {
      throw new CliError(
        ExitCode.Other,
        `${name} hasn't lost its data directory`,
        `to replace it anyway, first move ${supervisor.dataDirectory(name)} to a different place`,
      );
    }
    if (this.spare < 0) throw this.majorityError();
    this.replacing = name;
    try {
      await replaceNode(supervisor, name, { tls, login }, this.stopping.signal);
    } finally {
      this.replacing = null;
      this.look();
    }
  }

  /** Abandons a replacement, so that it starts no process while the cluster stops. */
  close(): void {
    this.stopping.abort();
  }
}
