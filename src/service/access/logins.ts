import { bytesEqual, bytesOf, hex } from '../../base/bytes/bytes.ts';
import { sha256 } from '../../base/bytes/sha256.ts';
import { denying } from '../../base/replies/denial.ts';
import type { Reply } from '../../base/replies/reply.ts';
import type { Account } from '../../kv/access/users.ts';
import type { StateView } from '../../kv/state-view.ts';
import type { Log, LogLine } from '../../platform/log.ts';
import type { Address } from '../../platform/network.ts';
import type { Passwords } from '../../platform/passwords.ts';
import { NO_FIRST_USER, tryAgain, wrongPassword } from '../../protocol/errors.ts';
import type { NodeView } from '../../replica/node-view.ts';
import type { GatewayLink } from '../gateway/gateway-link.ts';
import { AwaitedReply } from '../requests/awaited-reply.ts';
import type { Deferred } from '../requests/deferred-reply.ts';
import type { LocalReads } from '../requests/local-reads.ts';
import type { ServiceContext } from '../service-context.ts';
import type { FirstAdministrator } from './first-administrator.ts';
import { isOldPassword } from './identity.ts';

/** After a wrong password, the next one from the same host waits for this time. */
const WRONG_MS = 250;
/** The longest time that a login waits for this node to apply recent changes of users, before it is
 *  refused. */
const USERS_MS = 1000;
const tooEarly = tryAgain(NO_FIRST_USER);
const usersUnknown = tryAgain('this node is behind, and may not know the user yet');
const KNOWN_MAX = 10_000;
/** How long a login waits for the cluster's first administrator. That takes a second on a busy machine. */
const FIRST_USER_WAIT_MS = 4000;

/** A client that waits for the result of AUTH or HELLO. */
interface Login {
  readonly host: string;
  readonly name: string;
  readonly secret: Uint8Array;
  /** The name and a hash of the password. Equal logins share one check. */
  readonly credentials: string;
  /** Whether a gateway repeats the login of a connection that has moved to this node. */
  readonly isRepeated: boolean;
  readonly arrivedMs: number;
  nowMs: number;
  /** Undefined until the password was checked; null: it is wrong. */
  result: Account | null | undefined;
  /** When the password was found to be wrong. */
  refusedMs: number;
  /** The value of `Users.changes` when the password was checked, to detect later changes of users. */
  usersChanges: number;
  /** The user at that time; null if this node didn't know the user. */
  account: Account | null;
  /** After a wrong password: whether this node has applied all that was committed by then. */
  hasCaughtUp: (() => boolean) | null;
}

/** The connection that logs in. */
interface Applicant {
  readonly remote: Address;
  readonly gateway: GatewayLink | null;
}

/** The pending logins from one host. */
interface Host {
  logins: Login[];
  /** No password from this host is checked before this time. */
  readyAtMs: number;
}

/**
 * Checks the passwords of logins. Hashing is slow, so one password is checked at a time, and the
 * hosts take turns. A client that tries many passwords therefore delays only clients on its own
 * host, and not those that a gateway has moved here: they come first. A password that was right before is
 * accepted immediately.
 */
export class Logins {
  private readonly machine: StateView;
  private readonly view: NodeView;
  private readonly reads: LocalReads;
  private readonly passwords: Passwords;
  private readonly log: Log;
  private readonly firstAdministrator: FirstAdministrator;
  /** Called when a login has its result. */
  private readonly wake: () => void;
  /** The hosts with pending logins, by address. The first one has the next turn. */
  private readonly hosts = new Map<string, Host>();
  private isBusy = false;
  /** A cache of verified passwords: each entry is the stored slow hash plus a fast SHA-256. It exists
   *  only in memory. */
  private readonly known = new Set<string>();

  constructor(context: ServiceContext, reads: LocalReads, wake: () => void) {
    const { firstAdministrator, machine, options, view } = context;
    this.machine = machine;
    this.view = view;
    this.reads = reads;
    this.passwords = options.passwords;
    this.log = options.log;
    this.firstAdministrator = firstAdministrator;
    this.wake = wake;
  }

  /**
   * Checks a user's password.
   * @param onLogin called with the user and the stored hash if the password is right. Returns the reply.
   */
  logIn(
    { gateway, remote: { host } }: Applicant,
    name: string,
    password: Uint8Array,
    nowMs: number,
    onLogin: (account: Account, password: string | null) => Reply,
  ): Reply | Deferred {
    const account = this.machine.users.find(name);
    const secret = sha256(password);
    const onRight = (user: Account): Reply => {
      const stored = this.knownHash(user, secret);
      if (isOldPassword(user, stored)) this.log(oldPassword(name, host));
      return onLogin(user, stored);
    };
    if (account?.permissions.user.isOn === true && !this.firstAdministrator.concerns(name)) {
      const { needsNoPassword } = account.permissions.user;
      if (needsNoPassword || this.knownHash(account, secret) !== null) return onRight(account);
    }
    const checked = {
      result: undefined,
      refusedMs: 0,
      usersChanges: 0,
      account: null,
      hasCaughtUp: null,
    };
    const credentials = name + fastHash(secret);
    const isRepeated = gateway?.repeatsLogin === true;
    const login: Login = {
      host,
      name,
      secret,
      credentials,
      isRepeated,
      arrivedMs: nowMs,
      nowMs,
      ...checked,
    };
    this.add(login);
    return new AwaitedReply(
      () => this.wakeAtMs(login),
      (atMs) => this.answer(login, atMs, onRight),
      { onAbandon: () => this.cancel(login) },
    );
  }

  private wakeAtMs(login: Login): number {
    const { arrivedMs, host, refusedMs, result } = login;
    if (this.isEarly(login)) return arrivedMs + FIRST_USER_WAIT_MS;
    return result === null ? refusedMs + USERS_MS : this.readyAtMs(host);
  }

  /** The reply to a login; null while the client has to wait. */
  private answer(login: Login, nowMs: number, onRight: (account: Account) => Reply): Reply | null {
    login.nowMs = nowMs;
    if (this.isEarly(login)) {
      if (nowMs < login.arrivedMs + FIRST_USER_WAIT_MS) return null;
      this.cancel(login);
      return tooEarly;
    }
    this.run(nowMs);
    if (login.result === undefined) return null;
    return login.result === null ? this.refuse(login, nowMs) : onRight(login.result);
  }

  private add(login: Login): void {
    const entry = this.hosts.get(login.host) ?? { logins: [], readyAtMs: 0 };
    entry.logins.push(login);
    this.hosts.set(login.host, entry);
  }

  /**
   * Refuses a password that matches no user that this node knows. If the users change meanwhile,
   * the password is checked again.
   * @returns null while the client has to wait
   */
  private refuse(login: Login, nowMs: number): Reply | null {
    login.hasCaughtUp ??= this.reads.beginCatchUp();
    // A node that can't ask its leader goes by the heartbeats.
    if (login.hasCaughtUp?.() !== true && !this.view.hasAppliedUntil(login.arrivedMs)) {
      return nowMs < login.refusedMs + USERS_MS ? null : usersUnknown;
    }
    if (login.usersChanges === this.machine.users.changes) {
      const user = login.account?.name ?? null;
      return denying(wrongPassword, { reason: 'auth', user, object: 'AUTH' });
    }
    login.result = undefined;
    this.add(login);
    // If this very user has changed, the password may have been right, and earns no delay.
    if (login.account !== this.accountOf(login)) this.hosts.get(login.host)!.readyAtMs = 0;
    return null;
  }

  private accountOf({ name }: Login): Account | null {
    return this.machine.users.find(name) ?? null;
  }

  /** Whether the login waits until the cluster has its administrator. */
  private isEarly({ name }: Login): boolean {
    return this.firstAdministrator.concerns(name);
  }

  /** Starts to check the next password, if its host has waited long enough. */
  private run(nowMs: number): void {
    if (this.isBusy) return;
    for (const [address, host] of this.hosts) {
      if (host.readyAtMs > nowMs) continue;
      const login =
        host.logins.find((one) => one.isRepeated && !this.isEarly(one)) ??
        host.logins.find((one) => !this.isEarly(one));
      if (login === undefined && host.logins.length > 0) continue;
      this.hosts.delete(address);
      if (login === undefined) continue;
      this.hosts.set(address, host); // as the last one
      // The cache is checked again, because a login from a different host may have added this password.
      const known = this.recognized(login);
      if (known !== null) {
        this.conclude(host, login, known);
        return;
      }
      this.isBusy = true;
      this.check(login, (account) => {
        this.isBusy = false;
        if (account === null) host.readyAtMs = login.nowMs + WRONG_MS;
        this.conclude(host, login, account);
      });
      return;
    }
  }

  /** Gives the result of a check to all the host's logins with the same credentials. */
  private conclude(host: Host, checked: Login, result: Account | null): void {
    const { account, credentials, nowMs, usersChanges } = checked;
    for (const login of host.logins)
      if (login.credentials === credentials)
        Object.assign(login, { account, refusedMs: nowMs, result, usersChanges });
    host.logins = host.logins.filter((login) => login.credentials !== credentials);
    this.wake();
  }

  /** The user's account if the password is in the cache of verified passwords; otherwise null. */
  private recognized({ name, secret }: Login): Account | null {
    const account = this.machine.users.find(name);
    if (account?.permissions.user.isOn !== true) return null;
    return this.knownHash(account, secret) === null ? null : account;
  }

  /** The user's stored hash of this password, if the cache has it; otherwise null. */
  private knownHash({ permissions }: Account, secret: Uint8Array): string | null {
    const fast = fastHash(secret);
    return permissions.user.passwords.findLast((slow) => this.known.has(slow + fast)) ?? null;
  }

  /** When the next password from this host can be checked; Infinity while another password is being
   *  checked. */
  private readyAtMs(host: string): number {
    return this.isBusy ? Number.POSITIVE_INFINITY : (this.hosts.get(host)?.readyAtMs ?? 0);
  }

  private cancel(login: Login): void {
    const logins = this.hosts.get(login.host)?.logins ?? [];
    const at = logins.indexOf(login);
    if (at >= 0) logins.splice(at, 1);
  }

  /** Hashes the password. That takes as long for an unknown user, so timing reveals no names. */
  private check(login: Login, done: (account: Account | null) => void): void {
    const { name, secret } = login;
    login.usersChanges = this.machine.users.changes;
    login.account = this.accountOf(login);
    // A repeated command can store one password with several salts. The newest must be found.
    const salts = saltsOf(login.account?.permissions.user.passwords.toReversed() ?? []);
    const next = (at: number) => {
      this.passwords.hash(secret, salts[at] ?? null, (hash) => {
        const account = this.machine.users.find(name);
        const { isOn, passwords } = account?.permissions.user ?? { isOn: false, passwords: [] };
        const isRight = passwords.some((slow) => isSame(slow, hash));
        if (isRight && isOn) {
          if (this.known.size >= KNOWN_MAX) this.known.clear();
          this.known.add(hash + fastHash(secret));
          done(account!);
        } else if (at + 1 < salts.length) next(at + 1);
        else done(null);
      });
    };
    next(0);
  }
}

/** Reveals programs that use an old password but don't stay connected. CLIENT LIST would miss them. */
const oldPassword = (user: string, host: string): LogLine => ({
  level: 'info',
  event: 'old-password',
  message: `A client at ${host} has logged in as ${user} with a password that isn't the user's newest`,
  fields: { user, host },
  change: { about: `old-password ${user}`, state: host },
});

const fastHash = (secret: Uint8Array): string => ` ${hex(sha256(secret))}`;
const isSame = (one: string, other: string): boolean => bytesEqual(bytesOf(one), bytesOf(other));

/** Picks one hash for each distinct salt. A user's passwords usually share one salt. */
export const saltsOf = (hashes: readonly string[]): readonly string[] => [
  ...new Map(hashes.map((hash) => [hash.slice(0, hash.lastIndexOf('$')), hash])).values(),
];
