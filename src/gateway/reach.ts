import type { Log, LogLine } from '../platform/log.ts';
import { type Address, formatAddress } from '../platform/network.ts';
import { SILENT_MS } from './constants.ts';

/** An address in the reply to GATEWAY MEMBERS. */
export interface MemberAddress extends Address {
  readonly name: string;
}

/** An address, and what its probes have found. */
export interface Probed {
  readonly address: Address;
  readonly answers: boolean;
  /** The member that has last answered there. */
  readonly name: string | null;
  readonly problem: object | null;
  readonly silentMs: number;
}

export interface ProbedMembers {
  readonly nodes: readonly Probed[];
  /** Empty until the gateway knows the members. */
  readonly listed: readonly MemberAddress[];
}

/**
 * Tells the operator which members the gateway reaches. A member may have several addresses, of which
 * only one works from here, such as the long name in Kubernetes. That is no fault.
 */
export class Reach {
  private readonly members: ProbedMembers;
  private readonly log: Log;
  /** The warnings that are held back for as long as their member answers at a different address. */
  private readonly held = new Map<Probed, LogLine>();
  private readonly warned = new WeakSet<Probed>();

  constructor(members: ProbedMembers, log: Log) {
    this.members = members;
    this.log = log;
  }

  /** Whether each member answers at any address, by its name. */
  get byMember(): ReadonlyMap<string, boolean> {
    const { listed, nodes } = this.members;
    const found = new Map<string, boolean>();
    for (const node of nodes) {
      // An address that the gateway was started with may belong to a member that was removed since.
      const name = listed.length === 0 || this.entryOf(node) ? this.memberAt(node) : null;
      if (name !== null) found.set(name, false);
    }
    for (const { answers, name } of nodes) if (answers && name !== null) found.set(name, true);
    return found;
  }

  /** Logs a line that says that an address has a problem, or answers again. */
  report(node: Probed, line: LogLine): void {
    if (line.level !== 'info') {
      this.held.set(node, line);
      this.check();
      return;
    }
    this.held.delete(node);
    if (this.warned.delete(node)) this.log(line);
  }

  /** Logs each held warning whose member no longer answers at any other address. */
  check(): void {
    for (const [node, line] of this.held) {
      const isInUse = this.members.nodes.includes(node);
      if (isInUse && this.isSpare(node)) continue;
      this.held.delete(node);
      if (!isInUse) continue;
      this.warned.add(node);
      this.log(line);
    }
  }

  /** Whether the member answers at a different address, or its first probe there is still under way. */
  private isSpare(node: Probed): boolean {
    const member = this.entryOf(node)?.name;
    const mayAnswer = (other: Probed) =>
      other.answers
        ? other.name === member
        : other.problem === null && other.silentMs < SILENT_MS && this.memberAt(other) === member;
    return this.members.nodes.some((other) => other !== node && mayAnswer(other));
  }

  private memberAt(node: Probed): string | null {
    return this.entryOf(node)?.name ?? node.name;
  }

  private entryOf({ address }: Probed): MemberAddress | undefined {
    return this.members.listed.find((one) => formatAddress(one) === formatAddress(address));
  }
}
