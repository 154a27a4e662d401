import { UsageError } from './errors.ts';

// One URL often serves several programs, so it has the parameters of their Redis clients. Names are
// compared in lower case and without `_` and `-`, because each language spells them its own way.

/** These tune another client's connections, and say nothing about data or security. */
const TUNING: readonly RegExp[] = [
  /^(family|protocol|(client|connection)?name|decoderesponses|healthcheckinterval|(socket)?keepalive)$/,
  /^(socket|socketconnect|connect|connection|command|dial|read|write|idle|pool)?timeout$/,
  /^(poolsize|maxconnections|(min|max)idleconns|maxretries(perrequest)?|retryontimeout)$/,
];

const YES = /^(true|yes|1)$/i;
const NO = /^(false|no|0)$/i;

/** The values that ask to verify the server's certificate, as DKVS always does. */
const VERIFYING: ReadonlyMap<string, RegExp> = new Map([
  ['sslcertreqs', /^(cert_)?(required|optional)$/i],
  ['sslcheckhostname', YES],
  ['skipverify', NO],
]);

/** Checks that a parameter of a URL can be ignored. @throws UsageError, which never shows the value */
export function checkParameter(name: string, value: string, isTls: boolean): void {
  const why = whyRefused(name.toLowerCase().replace(/[_-]/g, ''), value, isTls);
  if (why !== null) throw new UsageError(`can't use ${JSON.stringify(name)} in the URL: ${why}`);
}

function whyRefused(name: string, value: string, isTls: boolean): string | null {
  if (TUNING.some((names) => names.test(name)) || VERIFYING.get(name)?.test(value)) return null;
  if (VERIFYING.has(name)) return 'DKVS always verifies certificates; give it their authority';
  if (name === 'ssl' || name === 'tls') {
    return (isTls ? YES : NO).test(value) ? null : 'rediss:// uses TLS, and redis:// does not';
  }
  if (/^(ssl|tls)/.test(name)) return 'use the flags --tls-…, or the option tls';
  if (/^(user|username|password)$/.test(name)) return 'write user:password@ before the host';
  return 'DKVS has no such parameter';
}
