import { UsageError } from '../../client/errors.ts';
import { DEFAULT_USER, SecretLogin } from '../../client/nodes/login.ts';
import type { Login, Transport } from '../../client/transport.ts';
import { reports } from '../client-reports.ts';
import { NodeClock } from '../time/clock.ts';
import { idleClock, pauseAwareClock } from '../time/pause-aware-clock.ts';
import { realTimers } from '../time/real-timers.ts';
import { Credentials } from '../tls/credentials.ts';
import { TlsPolicy } from '../tls/policy.ts';
import type { ClientTls } from '../tls/settings.ts';
import { abandonableLookup } from './abandonable-lookup.ts';
import { SharedLookup } from './lookup.ts';
import { NodeNetwork } from './network.ts';

/** Node's sockets and clock for the client library. */
export const nodeTransport: Transport = transportWith(null);

/**
 * Creates a transport for the client library.
 * @param keepsRunning whether open connections keep the process running; pending calls always do
 */
export function transportWith(
  tls: TlsPolicy | null,
  login: Login | null = null,
  keepsRunning = true,
  names: SharedLookup = new SharedLookup(),
): Transport {
  return {
    // A client never listens for connections, so it has no listener errors to log.
    network: new NodeNetwork(() => {}, names, tls, keepsRunning),
    clock: pauseAwareClock,
    idleClock: keepsRunning ? pauseAwareClock : idleClock,
    maintenanceClock: new NodeClock(false),
    atEndOfTurn: (callback) => realTimers().nextTick(callback),
    random: Math.random,
    reports,
    login,
    mayLackTls: tls?.isRequired !== true,
  };
}

/**
 * Creates the transport for a client's TLS and login options.
 * @param tls `true` trusts the authorities that Node trusts
 * @throws UsageError if a certificate can't be used
 */
export function transportFor(
  tls: boolean | ClientTls,
  login: Login | null,
  keepsRunning = true,
): Transport {
  if (tls === false && keepsRunning)
    return login === null ? nodeTransport : { ...nodeTransport, login };
  const policy = tls === false ? null : policyOf(tls === true ? {} : tls);
  return transportWith(policy, login, keepsRunning);
}

/**
 * Like `transportFor`, for a command line: a pending lookup of a host name doesn't delay its exit.
 * @throws UsageError if a certificate can't be used
 */
export const commandTransport = (tls: ClientTls | false, login: Login | null): Transport =>
  transportWith(
    tls === false ? null : policyOf(tls),
    login,
    true,
    new SharedLookup(abandonableLookup),
  );

/**
 * Creates a transport that uses TLS.
 * @throws UsageError if a certificate can't be used
 */
export const transportWithTls = (tls: ClientTls): Transport => transportWith(policyOf(tls));

/**
 * Turns a client's TLS options into a policy.
 * @throws UsageError if a certificate can't be used
 */
function policyOf({ mode = 'required', ...identity }: ClientTls): TlsPolicy {
  try {
    return new TlsPolicy({ mode, credentials: new Credentials(identity) });
  } catch (error) {
    throw new UsageError(`can't use TLS: ${(error as Error).message}`);
  }
}

/**
 * The login for a user and a password; null if neither is given.
 * @throws UsageError if a user has no password
 */
export function loginOf(user?: string, password?: string | Uint8Array): Login | null {
  if (password !== undefined) return new SecretLogin(user ?? DEFAULT_USER, password);
  if (user === undefined) return null;
  throw new UsageError(`the user ${JSON.stringify(user)} needs a password`);
}
