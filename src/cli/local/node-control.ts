import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from '../../client/client.ts';
import {
  ASK_MS,
  askAll,
  leaderAmong,
  refusalIn,
  whyNoLeader,
} from '../../client/members/member-reports.ts';
import { CliError, ExitCode } from '../../host/exit.ts';
import type { LostNodes } from './lost-nodes.ts';
import type { Action } from './running-cluster.ts';
import type { Supervisor } from './supervisor.ts';

/** Stands for the name of the current leader. */
const LEADER = 'leader';
/** Time for an election. */
const ELECTION_MS = 10_000;
const LOOK_MS = 100;

const DONE: Readonly<Record<Action, string>> = {
  kill: 'was killed',
  stop: 'has stopped',
  restart: 'has restarted',
  replace: 'was replaced, and has the data again',
};

/** @param name null for the whole cluster */
export const doneText = (action: Action, name: string | null): string =>
  `${name ?? 'The cluster'} ${DONE[action]}.`;

/** Kills, stops and restarts the nodes of a local cluster for commands from another terminal. */
export class NodeControl {
  private readonly supervisor: Supervisor;
  private readonly lost: LostNodes;
  private readonly client: Client;
  private readonly restarting: Set<string> = new Set();
  private isClosed = false;

  constructor(supervisor: Supervisor, lost: LostNodes, client: Client) {
    this.supervisor = supervisor;
    this.lost = lost;
    this.client = client;
  }

  isRestarting(name: string): boolean {
    return this.restarting.has(name);
  }

  /** Acts on a node, and waits until it has ended or is ready. @returns its name @throws CliError */
  async act(action: Exclude<Action, 'replace'>, typed: string): Promise<string> {
    const { supervisor } = this;
    const name = typed === LEADER ? await this.leader() : typed;
    supervisor.checkName(name);
    if (this.lost.replacing === name || this.restarting.has(name)) {
      const state = this.restarting.has(name) ? 'restarting' : 'being replaced';
      throw new CliError(ExitCode.Other, `${name} is ${state}`, 'wait until that is done');
    }
    if (action === 'restart') await this.restart(name);
    else if (supervisor.isRunning(name)) await supervisor[action](name);
    else throw new CliError(ExitCode.Other, `${name} is down already`);
    return name;
  }

  /** After this, no node is started. */
  close(): void {
    this.isClosed = true;
  }

  private async restart(name: string): Promise<void> {
    const { supervisor } = this;
    if (this.lost.look().includes(name)) {
      throw new CliError(
        ExitCode.Other,
        `${name} can't restart, because its data directory is lost`,
        `move the directory back, or give the node a new copy of the data: dkvs cluster replace ${name}`,
      );
    }
    this.restarting.add(name);
    try {
      await supervisor.stop(name);
      if (this.isClosed) throw new CliError(ExitCode.Other, 'the cluster is stopping');
      await supervisor.start(name);
    } finally {
      this.restarting.delete(name);
    }
  }

  private async leader(): Promise<string> {
    const endMs = performance.now() + ELECTION_MS;
    for (;;) {
      const reports = await askAll(this.client, this.supervisor.addresses, ASK_MS);
      const leader = leaderAmong(reports);
      if (leader?.name) return leader.name;
      if (refusalIn(reports) !== null) {
        const hint = 'name the node, or start the cluster with --user';
        throw new CliError(
          ExitCode.NotAllowed,
          'the nodes name their leader only after a login',
          hint,
        );
      }
      if (this.isClosed || performance.now() > endMs)
        throw new CliError(ExitCode.Unavailable, whyNoLeader(reports));
      await sleep(LOOK_MS);
    }
  }
}
