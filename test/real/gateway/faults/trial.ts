import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Client } from '../../../../src/client/client.ts';
import { askAll } from '../../../../src/client/members/member-reports.ts';
import { ROOT } from '../../../structure/sources.ts';
import { sleep, until } from '../../../until.ts';
import { Load } from './load.ts';

export const NAMES: readonly string[] = ['n1', 'n2', 'n3'];

export interface Fault {
  begin(name: string): unknown;
  repair(name: string): unknown;
  /** Whether the node's connections stay open, so that only timeouts reveal the fault. */
  readonly isSilent: boolean;
}

/** Longer than the timeouts of Sidekiq, and than the gateway waits for the node of a relayed client. */
const SILENCE_MS = 6500;

/** Writes measured results to a file in build/ci/. */
export function record(file: string, text: string): void {
  const folder = join(ROOT, 'build', 'ci');
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, file), text);
}

/** Puts three nodes through faults while a load uses their gateway. */
export class Trial {
  readonly load: Load = new Load();
  private readonly admin: Client;
  private readonly addresses: readonly string[];
  private readonly waits: string[] = [];

  /** @param admin a client of the nodes themselves; the trial closes it */
  constructor(admin: Client, addresses: readonly string[]) {
    this.admin = admin;
    this.addresses = addresses;
  }

  /** Waits until all nodes follow one leader, and have applied what was committed before this call. */
  async leader(): Promise<string> {
    let committed: number | undefined;
    const agreed = async () => {
      const all = (await askAll(this.admin, this.addresses, 2000)).map(({ status }) => status);
      const leader = all.find((one) => one?.role === 'leader');
      committed ??= leader?.commitIndex ?? undefined;
      const isWhole =
        leader && all.every((one) => one?.leader === leader.name && one.lastApplied! >= committed!);
      return isWhole ? leader.name : sleep(100).then(() => null);
    };
    return await until(agreed, () => 'a leader of all nodes');
  }

  async makeLeader(name: string): Promise<void> {
    const leads = async () => {
      if ((await this.leader()) === name) return true;
      await this.admin.command(['TRANSFER', name]).catch(() => {});
      return false;
    };
    await until(leads, () => `${name} to lead`);
  }

  /** The load must continue before the repair, and see only a delay until the node has caught up. */
  async suffer(title: string, fault: Fault, name: string): Promise<void> {
    const role = (await this.leader()) === name ? 'leader' : 'follower';
    await fault.begin(name);
    try {
      if (fault.isSilent) await sleep(SILENCE_MS);
      await this.load.continues();
    } finally {
      await fault.repair(name);
    }
    await this.leader();
    this.waits.push(`${title}, ${role} ${name}: ${await this.load.verdict()} ms\n`);
  }

  /** Hits both followers, and then each of `leaders` while it leads. */
  async sufferInTurn(title: string, fault: Fault, leaders = NAMES): Promise<void> {
    const first = leaders[0]!;
    await this.makeLeader(first);
    for (const name of NAMES) if (name !== first) await this.suffer(title, fault, name);
    for (const name of leaders) {
      await this.makeLeader(name);
      await this.suffer(title, fault, name);
    }
  }

  /** Writes the longest wait of a call in each fault to a file in build/ci/. */
  recordWaits(file: string): void {
    record(file, this.waits.join(''));
  }

  async close(): Promise<void> {
    this.admin.close();
    await this.load.close();
  }
}
