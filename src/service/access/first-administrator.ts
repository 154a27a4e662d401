import { bytesOf } from '../../base/bytes/bytes.ts';
import { sha256 } from '../../base/bytes/sha256.ts';
import { OLDEST_LIVE_LEVEL } from '../../base/log/feature-level.ts';
import { ADMINISTRATOR, ADMINISTRATOR_RULES, DEFAULT_NAME } from '../../kv/access/user.ts';
import { encodeCommand } from '../../kv/commands/command.ts';
import { encodeOperation } from '../../kv/commands/transaction.ts';
import type { ReplicaContext } from '../../replica/replica-context.ts';
import type { NodeOptions } from '../options.ts';

/** After an entry that hasn't closed the cluster, the next one waits for this time. */
const RETRY_MS = 1000;

/**
 * Keeps anonymous clients out of an *unprotected* cluster (`Users.areUnprotected`), whether it is new,
 * restarted or restored. While the node's state is unprotected, every client of the user `default` counts
 * as not logged in.
 *
 * A node with an administrator's password then closes the cluster, with one entry that creates the
 * administrator and turns `default` off. As a follower, it asks for the leadership to do that. No other
 * user changes, so an existing administrator keeps its password. A node that needs users, but has no
 * password, stops.
 */
export class FirstAdministrator {
  readonly name: string;
  private readonly context: ReplicaContext;
  private readonly options: NodeOptions;
  /** The SHA-256 of the password; null if this node has none. */
  private readonly secret: Uint8Array | null;
  /** Whether the node needs no users, or has found the cluster protected. Later changes of the users
   *  are then an administrator's choice. */
  private isOver: boolean;
  private hasLoaded = false;
  /** Whether the last turn has found the state unprotected, although the node had loaded it. */
  private wasOpen = false;
  /** The password's hash; null before hashing has started, and empty while it runs. */
  private hash: string | null = null;
  private retryAtMs = Number.NEGATIVE_INFINITY;

  constructor(context: ReplicaContext, options: NodeOptions) {
    const password = options.adminPassword ?? null;
    this.name = options.adminUser ?? ADMINISTRATOR;
    this.context = context;
    this.options = options;
    this.secret = password === null ? null : sha256(password);
    this.isOver = password === null && options.failureWithoutUsers === undefined;
  }

  /** Whether anonymous clients are refused because the cluster isn't closed yet. */
  get isAwaited(): boolean {
    return !this.isOver && this.context.machine.users.areUnprotected;
  }

  /** Whether a login has to wait, because closing the cluster will create or turn off its user. */
  concerns(user: string): boolean {
    const { users } = this.context.machine;
    return this.isAwaited && (user === DEFAULT_NAME || users.find(user) === undefined);
  }

  /** Whether turning `default` off would leave no administrator, because a lesser user has the name. */
  get isNameTaken(): boolean {
    const { users } = this.context.machine;
    return users.find(this.name) !== undefined && !users.hasAdministrator([DEFAULT_NAME]);
  }

  /** Whether this node would close the cluster if it led. */
  get canClose(): boolean {
    return this.secret !== null && this.isAwaited && !this.isNameTaken;
  }

  /** Called in every turn. */
  run(nowMs: number): void {
    const { view } = this.context;
    if (this.isOver || view.isLoading) return;
    const { failureWithoutUsers, onUsersChecked } = this.options;
    // A node that hasn't heard a leader yet goes by its own log, so that it refuses before it is ready.
    const hasWholeLog = view.lastApplied > 0 && view.lastApplied === view.lastIndex;
    const isKnown = view.isCurrent || (!this.hasLoaded && view.leader === null && hasWholeLog);
    const { isAwaited } = this;
    if (isAwaited && isKnown && this.secret === null) {
      this.context.fail(failureWithoutUsers!);
      return;
    }
    if (!this.hasLoaded) onUsersChecked?.();
    this.hasLoaded = true;
    if (!isAwaited && this.wasOpen) this.logClosed();
    this.wasOpen = isAwaited;
    this.isOver = !isAwaited && view.isCurrent;
    if (this.canClose && view.role === 'leader' && view.isSettled) this.close(nowMs);
  }

  private close(nowMs: number): void {
    const { machine, view } = this.context;
    if (machine.featureLevel < OLDEST_LIVE_LEVEL || nowMs < this.retryAtMs) return;
    if (this.hash === null) this.makeHash(this.secret!);
    if (!this.hash) return;
    const { users } = machine;
    const operations = [
      ...(users.find(this.name) === undefined
        ? [setUser(this.name, `#${this.hash}`, ...ADMINISTRATOR_RULES)]
        : []),
      setUser(DEFAULT_NAME, 'off'),
    ];
    // The entry names the version of `default`, so a repeated one does nothing.
    const sender = users.default.version === 0 ? null : users.default;
    const transaction = { kind: 'transaction', guards: [], operations } as const;
    view.log!.propose(encodeCommand(transaction, undefined, machine.featureLevel, null, sender));
    this.retryAtMs = nowMs + RETRY_MS;
  }

  private makeHash(secret: Uint8Array): void {
    this.hash = '';
    this.options.passwords.hash(secret, null, (hash) => {
      this.hash = hash === '' ? null : hash;
      this.context.turns.soon();
    });
  }

  private logClosed(): void {
    const message = 'The cluster has an administrator. All clients have to log in';
    this.options.log({ level: 'info', event: 'first-administrator', message, fields: {} });
  }
}

const setUser = (name: string, ...rules: readonly string[]): Uint8Array =>
  encodeOperation({ kind: 'acl|setuser', name: bytesOf(name), rules: rules.map(bytesOf) });
