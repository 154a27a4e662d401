import { findsNothing } from '../../linearizability/attempts.ts';
import { type SimNode, type SimOperation, Violation } from '../../observer.ts';
import type { InternedCommand } from '../run-history/command-interner.ts';
import { CommandChecker } from './command-checker.ts';

interface Write {
  readonly operation: SimOperation;
  /** The entry in which the write has run; null if it hasn't. */
  index: number | null;
  /** When its client left; Infinity if the client hasn't. */
  leftAtMs: number;
}

/** How long the end of a connection may take to reach the gateway. */
const NOTICE_MS = 1;

/**
 * R22: through the gateway, each write runs at most once, and after the earlier writes of its program.
 * If the program has left, the write doesn't run after any that was sent later, by whichever program.
 *
 * Evidence: the log's entries, and what programs have sent. Each write must have unique words.
 */
export class GatewayChecker extends CommandChecker {
  private readonly writes = new Map<InternedCommand, Write>();
  /** By client: its last write that has run. */
  private readonly lastOf = new Map<number, SimOperation>();
  /** Among all writes that have run, the one that was sent last. */
  private newest: SimOperation | null = null;

  override sentToGateway(operation: SimOperation): void {
    const command = this.runHistory.interner.internOperation(operation.args);
    if (command.isRead) return;
    this.writes.set(command, { operation, index: null, leftAtMs: Number.POSITIVE_INFINITY });
  }

  override abandoned({ args }: SimOperation): void {
    const write = this.writes.get(this.runHistory.interner.internOperation(args));
    if (write !== undefined) write.leftAtMs = this.runHistory.world.nowMs;
  }

  protected override firstApplied(command: InternedCommand, index: number, node: SimNode): void {
    const write = this.writes.get(command);
    if (write === undefined || findsNothing(command.words, this.runHistory.replies[index]!)) return;
    const { operation } = write;
    const objection = this.objectionTo(write);
    if (objection !== null) {
      const what = `${node.name} applies ${textOf(operation)} as entry ${index}`;
      throw new Violation('R22', `${what}, but ${objection}`);
    }
    write.index = index;
    this.lastOf.set(operation.client, operation);
    if (this.newest === null || operation.id > this.newest.id) this.newest = operation;
  }

  private objectionTo({ index, leftAtMs, operation }: Write): string | null {
    if (index !== null) return `it has already run as entry ${index}`;
    const last = this.lastOf.get(operation.client);
    if (last !== undefined && last.id > operation.id) return `the later ${textOf(last)} has run`;
    const { newest } = this;
    if (newest === null || newest.invokedAtMs <= leftAtMs + NOTICE_MS) return null;
    return `its client had left before ${textOf(newest)} was sent, which has run`;
  }
}

const textOf = ({ args, client }: SimOperation): string => `${args.join(' ')} of c${client}`;
