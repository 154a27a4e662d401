import { findsNothing } from '../../linearizability/attempts.ts';
import { type SimNode, type SimOperation, type SimRoute, Violation } from '../../observer.ts';
import type { InternedCommand } from '../run-history/command-interner.ts';
import { CommandChecker } from './command-checker.ts';

/** The writes that a gateway keeps in order. */
interface Epoch {
  /** By connection: its last write that has run. */
  readonly lastOf: Map<object, SimOperation>;
  /** Among the writes that have run, the one that was sent last. */
  newest: SimOperation | null;
}

interface Write {
  readonly operation: SimOperation;
  readonly connection: object;
  readonly epoch: Epoch;
  /** The entry in which the write has run; null if it hasn't. */
  index: number | null;
  /** Since when its client counts as having given up; Infinity if the client is still there. */
  leftAtMs: number;
}

/** How long the end of a connection may take to reach the gateway. */
const NOTICE_MS = 1;
/** A client that leaves sooner after its write may just have sent and closed. No other client has to wait
 *  for it (L22), unless the write is still open after `SCRIPT_MS`. */
const GIVES_UP_AFTER_MS = 200;
const SCRIPT_MS = 500;

/**
 * R22: through a gateway, each write runs at most once. Within an epoch, it runs after the earlier writes
 * of its connection. If the program has given up, the write doesn't run after any that was sent later
 * in that epoch, by whichever program.
 *
 * Evidence: the log's entries, and what programs have sent. Each write must have unique words.
 */
export class GatewayChecker extends CommandChecker {
  private readonly writes = new Map<InternedCommand, Write>();
  private readonly epochs = new Map<string, Epoch>();

  override sentToGateway(operation: SimOperation, { connection, epoch: name }: SimRoute): void {
    const command = this.runHistory.interner.internOperation(operation.args);
    if (command.isRead) return;
    const epoch = this.epochs.get(name) ?? { lastOf: new Map(), newest: null };
    this.epochs.set(name, epoch);
    this.writes.set(command, {
      operation,
      connection,
      epoch,
      index: null,
      leftAtMs: Number.POSITIVE_INFINITY,
    });
  }

  override abandoned({ args, invokedAtMs }: SimOperation): void {
    const write = this.writes.get(this.runHistory.interner.internOperation(args));
    if (write === undefined) return;
    const { nowMs } = this.runHistory.world;
    write.leftAtMs =
      nowMs - invokedAtMs > GIVES_UP_AFTER_MS + NOTICE_MS ? nowMs : nowMs + SCRIPT_MS;
  }

  protected override firstApplied(command: InternedCommand, index: number, node: SimNode): void {
    const write = this.writes.get(command);
    if (write === undefined || findsNothing(command.words, this.runHistory.replies[index]!)) return;
    const { connection, epoch, operation } = write;
    const objection = this.objectionTo(write);
    if (objection !== null) {
      const what = `${node.name} applies ${textOf(operation)} as entry ${index}`;
      throw new Violation('R22', `${what}, but ${objection}`);
    }
    write.index = index;
    epoch.lastOf.set(connection, operation);
    if (epoch.newest === null || operation.id > epoch.newest.id) epoch.newest = operation;
  }

  private objectionTo({ connection, epoch, index, leftAtMs, operation }: Write): string | null {
    if (index !== null) return `it has already run as entry ${index}`;
    const last = epoch.lastOf.get(connection);
    if (last !== undefined && last.id > operation.id) return `the later ${textOf(last)} has run`;
    const { newest } = epoch;
    if (newest === null || newest.invokedAtMs <= leftAtMs + NOTICE_MS) return null;
    return `its client had left before ${textOf(newest)} was sent, which has run`;
  }
}

const textOf = ({ args, client }: SimOperation): string => `${args.join(' ')} of c${client}`;
