import { setTimeout as sleep } from 'node:timers/promises';
import { listed } from '../../base/texts.ts';
import type { Client } from '../../client/client.ts';
import {
  ASK_MS,
  askAll,
  leaderAmong,
  refusalIn,
  whyNoLeader,
} from '../../client/members/member-reports.ts';
import { CliError, ExitCode } from '../../nodejs/exit.ts';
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
  freeze: 'is frozen',
  continue: 'runs again',
  'cut-off': 'is cut off from the other nodes',
  reconnect: 'is reconnected',
};

/** The supervisor's method for each action on a running node. */
const METHODS = {
  kill: 'kill',
  stop: 'stop',
  freeze: 'freeze',
  continue: 'thaw',
  'cut-off': 'cutOff',
  reconnect: 'reconnect',
} as const satisfies Partial<Record<Action, keyof Supervisor>>;

/** A fault's name, and the supervisor's test for it. */
type Fault = readonly [name: string, test: 'isFrozen' | 'isCutOff'];

/** The actions that end a fault. */
const REMEDIES: Partial<Record<Action, Fault>> = {
  continue: ['frozen', 'isFrozen'],
  reconnect: ['cut off', 'isCutOff'],
};

/** @param name null for the whole cluster */
export const doneText = (action: Action, name: string | null): string =>
  `${name ?? 'The cluster'} ${DONE[action]}.`;

/** Acts on the nodes of a local cluster, for commands from another terminal. */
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
    else {
      this.checkPossible(action, name);
      await supervisor[METHODS[action]](name);
    }
    return name;
  }

  /** @throws CliError if the node is down, or lacks the fault that the action would end */
  private checkPossible(action: keyof typeof METHODS, name: string): void {
    const { supervisor } = this;
    if (!supervisor.isRunning(name)) {
      if (action === 'kill' || action === 'stop')
        throw new CliError(ExitCode.Other, `${name} is down already`);
      const hint = `to start it: dkvs cluster restart ${name}`;
      throw new CliError(ExitCode.Other, `${name} is down`, hint);
    }
    const fault = REMEDIES[action];
    // After a failover, `reconnect leader` names the wrong node, and must not seem to succeed.
    if (fault !== undefined && !supervisor[fault[1]](name))
      throw new CliError(ExitCode.Other, `${name} isn't ${fault[0]}`, this.whoHas(fault));
  }

  /** Such as "n1 is frozen"; empty if no node has this fault. */
  private whoHas([fault, has]: Fault): string {
    const faulty = this.supervisor.names.filter((name) => this.supervisor[has](name));
    if (faulty.length === 0) return '';
    return `${listed(faulty)} ${faulty.length === 1 ? 'is' : 'are'} ${fault}`;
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
      if (this.isClosed || performance.now() > endMs) {
        const faults = Object.values(REMEDIES).map((fault) => this.whoHas(fault));
        const hint = faults.filter((text) => text !== '').join('; ');
        throw new CliError(ExitCode.Unavailable, whyNoLeader(reports), hint);
      }
      await sleep(LOOK_MS);
    }
  }
}
