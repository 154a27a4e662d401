import { UsageError } from '../client/errors.ts';
import { DEFAULT_USER, SecretLogin } from '../client/nodes/login.ts';
import type { Login, Transport } from '../client/transport.ts';
import { reports } from './client-reports.ts';
import { SharedLookup } from './lookup.ts';
import { NodeNetwork } from './network.ts';
import { idleClock, patientClock } from './patient-clock.ts';
import { Credentials } from './tls/credentials.ts';
import { TlsPolicy } from './tls/policy.ts';
import type { ClientTls } from './tls/settings.ts';

/** Node's sockets and clock for the client library. */
export const nodeTransport: Transport = transportWith(null);

/** @param keepsRunning whether open connections keep the process running; calls always do */
export function transportWith(
  tls: TlsPolicy | null,
  login: Login | null = null,
  keepsRunning = true,
): Transport {
  return {
    // It never listens, so there is no error of a listener to log.
    network: new NodeNetwork(() => {}, new SharedLookup(), tls, keepsRunning),
    clock: patientClock,
    idleClock: keepsRunning ? patientClock : idleClock,
    atEndOfTurn: (callback) => process.nextTick(callback),
    random: Math.random,
    reports,
    login,
  };
}

/** @param tls `true` trusts the authorities that Node trusts
 *  @throws UsageError if a certificate can't be used */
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

/** @throws UsageError if a certificate can't be used */
export const transportWithTls = (tls: ClientTls): Transport => transportWith(policyOf(tls));

/** @throws UsageError if a certificate can't be used */
function policyOf({ mode = 'required', ...identity }: ClientTls): TlsPolicy {
  try {
    return new TlsPolicy({ mode, credentials: new Credentials(identity) });
  } catch (error) {
    throw new UsageError(`can't use TLS: ${(error as Error).message}`);
  }
}

/** @throws UsageError if a user has no password */
export function loginOf(user?: string, password?: string | Uint8Array): Login | null {
  if (password !== undefined) return new SecretLogin(user ?? DEFAULT_USER, password);
  if (user === undefined) return null;
  throw new UsageError(`the user ${JSON.stringify(user)} needs a password`);
}
