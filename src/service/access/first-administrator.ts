import { bytesOf } from '../../base/bytes/bytes.ts';
import { sha256 } from '../../base/bytes/sha256.ts';
import { isKnown } from '../../base/log/cluster-id.ts';
import { LEVEL_WITH } from '../../base/log/feature-level.ts';
import { INDEX_ZERO, type Index, TERM_ZERO, type Term } from '../../base/log/ids.ts';
import { TermRuns } from '../../base/log/term-runs.ts';
import { encodeCommand } from '../../kv/commands/command.ts';
import { encodeOperation } from '../../kv/commands/transaction.ts';
import type { StateView } from '../../kv/state-view.ts';
import { decodeConfiguration } from '../../raft/configuration.ts';
import type { Raft } from '../../raft/raft.ts';
import type { Turns } from '../../replica/turns.ts';
import type { Storage } from '../../storage/storage.ts';
import type { NodeOptions } from '../options.ts';

/** The part of the leader's interface that is needed to append the entry that creates the
 *  administrator. */
interface Leader {
  readonly raft: Raft;
  propose(record: Uint8Array): unknown;
}

/**
 * Creates the administrator of a new cluster and turns the user `default` off, in one log entry.
 *
 * A cluster is new while its log has no command. Until then, a node that was given an
 * administrator's password treats every client as not logged in, so no anonymous command can come
 * before this entry. A leader decides only after it has applied all entries of earlier terms, so
 * its successor never creates the user again.
 */
export class FirstAdministrator {
  private readonly options: NodeOptions;
  private readonly machine: StateView;
  private readonly turns: Turns;
  /** The SHA-256 of the password; null: this node creates no user. */
  private readonly secret: Uint8Array | null;
  /** Whether this node has no administrator to create, because the cluster isn't new or the node was
   *  given no password. */
  private isOver: boolean;
  /** The first command that was in the log at the start, and that this node hasn't applied since. Its
   *  index is 0 if there is none. */
  private readonly recovered: { readonly index: Index; readonly term: Term };
  private raft: Raft | null = null;
  /** The password's hash; null before hashing has started, and empty while it runs. */
  private hash: string | null = null;

  constructor(options: NodeOptions, storage: Storage, machine: StateView, turns: Turns) {
    const { recovered, state } = storage;
    const password = options.adminPassword ?? null;
    this.options = options;
    this.machine = machine;
    this.turns = turns;
    this.secret = password === null ? null : sha256(password);
    // Only a founding member creates the administrator. Nodes that join a running cluster, or come from a
    // backup, are recognized by knowing the cluster's id from the beginning.
    const first = decodeConfiguration(state.membersImage);
    const isFirstMember = first !== null && !isKnown(first.clusterId);
    this.isOver = password === null || !isFirstMember || recovered.snapshot !== null;
    const index = this.isOver ? INDEX_ZERO : recovered.firstCommand;
    const terms = new TermRuns(recovered.termRuns, recovered.base);
    this.recovered = { index, term: index === 0 ? TERM_ZERO : terms.termAt(index) };
  }

  private get name(): string {
    return this.options.adminUser ?? 'admin';
  }

  /** Whether clients have to wait for the first user. */
  get isAwaited(): boolean {
    return !this.isOver && !this.hasRecoveredCommand;
  }

  /**
   * Whether the command that was found in the log at the start is still there. Another leader may
   * have replaced its entry.
   */
  private get hasRecoveredCommand(): boolean {
    const { raft, recovered } = this;
    if (recovered.index === 0) return false;
    if (raft === null) return true;
    return (
      recovered.index <= raft.status.log.lastIndex &&
      raft.status.log.termAt(recovered.index) === recovered.term
    );
  }

  /** Called when this node has applied a command or restored a snapshot, so the cluster isn't new. */
  hasCommands(): void {
    if (this.isOver) return;
    const wasAwaited = this.isAwaited;
    this.isOver = true;
    if (!wasAwaited || this.machine.users.find(this.name) === undefined) return;
    const message = `The cluster has its first user, ${this.name}. All clients have to log in`;
    this.options.log({ level: 'info', event: 'first-administrator', message, fields: {} });
  }

  /** Creates the administrator once this node leads a new cluster. Called in every turn. */
  run(leader: Leader): void {
    const { raft } = leader;
    this.raft = raft;
    if (this.secret === null || !this.isAwaited) return;
    const { lastIndex } = raft.status.log;
    const isReady =
      raft.status.role === 'leader' &&
      raft.status.log.clusterLevel >= LEVEL_WITH.users &&
      this.machine.lastApplied === lastIndex &&
      raft.status.log.termAt(lastIndex) === raft.status.currentTerm;
    if (!isReady) return;
    if (this.hash === null) this.makeHash(this.secret);
    else if (this.hash !== '') leader.propose(firstUsers(this.name, this.hash));
  }

  private makeHash(secret: Uint8Array): void {
    this.hash = '';
    this.options.passwords.hash(secret, null, (hash) => {
      this.hash = hash === '' ? null : hash;
      this.turns.soon();
    });
  }
}

/** The log record that creates the administrator and turns `default` off. */
function firstUsers(administrator: string, hash: string): Uint8Array {
  const user = (name: string, ...rules: readonly string[]) =>
    encodeOperation({ kind: 'acl|setuser', name: bytesOf(name), rules: rules.map(bytesOf) });
  const operations = [
    user(administrator, 'on', `#${hash}`, 'allkeys', 'allchannels', 'allcommands'),
    user('default', 'off'),
  ];
  const transaction = { kind: 'transaction', guards: [], operations } as const;
  return encodeCommand(transaction, undefined, LEVEL_WITH.transactions);
}
