import assert from 'node:assert/strict';
import { PATIENCE_MS, sleep, until } from '../../until.ts';
import type { Command } from '../program.ts';
import { FAULTS } from './faults.ts';
import { isWorse, type Outcome, type Row, startUser } from './rows.ts';
import { Site } from './site.ts';
import { type Account, nextNumber, type Part, type User } from './users.ts';

/** How one client has fared in one fault. */
export interface Cell extends Account {
  readonly row: Row;
  readonly fault: string;
  /** The worst outcome of its parts. */
  readonly outcome: Outcome;
  /** The parts that didn't simply go on. */
  readonly parts: Readonly<Partial<Record<Part, Outcome>>>;
}

const TICK_MS = 200;
/** The time for a client to be served. One that is expected to needs a few seconds, unless the machine is
 *  busy; one that is stranded stays so. */
const SERVED_MS = { expected: 45_000, otherwise: 3000 };

type Expectation = (row: Row, part: Part) => boolean;

/** The clients of one mode, which share a cluster and its faults. */
class Run {
  private readonly site: Site;
  private readonly rows: readonly Row[];
  private readonly users = new Map<Row, User>();
  /** The parts that are waited for have to succeed in an attempt after this one. */
  private askedAfter = 0;
  /** Whether a part is waited for until it is served. */
  private isExpected: Expectation = () => false;

  constructor(site: Site, rows: readonly Row[]) {
    this.site = site;
    this.rows = rows;
  }

  tick(): void {
    for (const [row, user] of this.users) user.work((part) => this.isAwaited(row, part));
  }

  private isUnserved(row: Row, part: Part): boolean {
    const user = this.users.get(row)!;
    return !user.hasExited && (user.served.get(part) ?? 0) <= this.askedAfter;
  }

  private isAwaited(row: Row, part: Part): boolean {
    return this.isExpected(row, part) && this.isUnserved(row, part);
  }

  /** Publishes at each running node, because the test's own client may be with one that hangs. */
  private publish(): void {
    const { cluster } = this.site;
    for (const name of cluster.names.filter((one) => cluster.conditionOf(one) === null)) {
      const command = ['PUBLISH', 'news', `${nextNumber()}`];
      cluster.client
        .commandTo(cluster.address(name), command, { deadlineMs: 1000 })
        .catch(() => {});
    }
  }

  /** Lets every part make new attempts. @returns the parts of each row that haven't succeeded */
  private async unserved(
    isExpected: Expectation,
    patienceMs = SERVED_MS.expected,
    othersMs = SERVED_MS.otherwise,
  ) {
    const { site, users } = this;
    const sinceMs = performance.now();
    const isWithin = (ms: number) => performance.now() - sinceMs < ms;
    const partsWith = (test: Expectation) =>
      new Map([...users].map(([row, { parts }]) => [row, parts.filter((one) => test(row, one))]));
    const hasAny = (test: Expectation) => [...partsWith(test).values()].flat().length > 0;
    this.askedAfter = nextNumber();
    this.isExpected = isExpected;
    while (
      (isWithin(patienceMs) && hasAny((row, part) => this.isAwaited(row, part))) ||
      (isWithin(othersMs) && hasAny((row, part) => this.isUnserved(row, part)))
    ) {
      this.publish();
      await sleep(2 * TICK_MS);
    }
    this.isExpected = () => false;
    const unserved = partsWith((row, part) => this.isUnserved(row, part));
    for (const [row, user] of users) {
      if (!isExpected(row, 'old') || unserved.get(row)!.length > 0) continue;
      await until(
        () =>
          user.isIdle(site.cluster).then((isIdle) => isIdle || sleep(TICK_MS).then(() => false)),
        () => `${row.client} to end its job`,
      );
    }
    return unserved;
  }

  /** Makes n1 lead, and starts all clients anew, so that no fault inherits from the one before. */
  private async prepare(): Promise<void> {
    const { site, users } = this;
    const isFirst = users.size === 0;
    await this.closeUsers();
    await site.returnToN1();
    for (const row of this.rows) {
      users.set(row, startUser(row, site));
      // New nodes are slow. Beside twenty starting programs, they can miss an election timeout.
      if (isFirst) await this.unserved((one) => one === row, PATIENCE_MS, 0);
    }
    for (const [row, parts] of await this.unserved(() => true, PATIENCE_MS)) {
      const user = users.get(row)!;
      const { errors } = await user.account(site.cluster.client, true);
      const what = `${row.client} fails without a fault: ${parts} ${JSON.stringify(errors)}`;
      assert.ok(parts.length === 0 && !user.hasExited, what);
    }
  }

  async suffer(fault: string): Promise<readonly Cell[]> {
    const { site, users } = this;
    await this.prepare();
    const parts = new Map([...users.keys()].map((row) => [row, {} as Record<Part, Outcome>]));
    const note = async (outcome: Outcome) => {
      const of = (part: Part) =>
        part === 'subscriber' && outcome === 'waits' ? 'subscriber waits' : outcome;
      const left = await this.unserved((row, part) => isWorse(of(part), row.promised[fault]!));
      for (const [row, unserved] of left)
        for (const part of unserved) parts.get(row)![part] = of(part);
    };
    await FAULTS[fault]!(site, (settleMs) => sleep(settleMs).then(() => note('waits')));
    await site.isWhole();
    await note('stuck');
    const cells: Cell[] = [];
    for (const [row, user] of users) {
      const own = parts.get(row)!;
      if (user.hasExited) own.old = 'exits';
      const outcome = Object.values(own).reduce((a, b) => (isWorse(b, a) ? b : a), 'continues');
      const account = await user.account(site.cluster.client, isWorse(outcome, 'waits'));
      cells.push({ row, fault, outcome, parts: own, ...account });
    }
    return cells;
  }

  async closeUsers(): Promise<void> {
    const users = [...this.users.values()];
    this.users.clear();
    await Promise.all(users.map((user) => user.close()));
  }
}

/** Puts the clients through a fault once. */
export type Suffer = (fault: string) => Promise<readonly Cell[]>;

/**
 * Runs a cluster with the clients of one mode.
 * @param dkvs the build that the nodes run
 */
export async function withMode(
  rows: readonly Row[],
  dkvs: Command,
  body: (suffer: Suffer) => Promise<void>,
): Promise<void> {
  const site = await Site.start(rows[0]!.mode, dkvs);
  const run = new Run(site, rows);
  const timer = setInterval(() => run.tick(), TICK_MS);
  try {
    await body((fault) => run.suffer(fault));
  } finally {
    clearInterval(timer);
    await run.closeUsers();
    await site.close();
  }
}

export function describeCell(cell: Cell): string {
  const { doubled, errors, falselyRefused, fault, lost, outcome, parts, row, unservedMs } = cell;
  const counts = `${lost} lost, ${cell.reverted} reverted, ${doubled} doubled, ${falselyRefused} falsely refused`;
  const figures = `${JSON.stringify(parts)}, ${counts}, served within ${Math.round(unservedMs)} ms`;
  const seen = Object.entries(errors).map(([error, count]) => `\n    ${count} × ${error}`);
  return `${row.mode}, ${row.client}, ${fault}: ${outcome} ${figures}${seen.join('')}`;
}
