import { createAuthority, type Issued, issueCertificate } from '../../../src/nodejs/tls/issue.ts';

export const DAY_MS = 86_400_000;

const around = (name: string) => ({
  name,
  fromMs: Date.now() - DAY_MS,
  untilMs: Date.now() + DAY_MS,
});

export const newAuthority = (name = 'test authority'): Issued => createAuthority(around(name));

export const issue = (authority: Issued, ...hosts: readonly string[]): Issued => {
  return issueCertificate(authority, { ...around('test'), hosts });
};

/** A certificate that was valid until yesterday. */
export const expired = (authority: Issued, ...hosts: readonly string[]): Issued => {
  const nowMs = Date.now();
  const times = { fromMs: nowMs - 9 * DAY_MS, untilMs: nowMs - DAY_MS };
  return issueCertificate(authority, { name: 'old', ...times, hosts });
};
