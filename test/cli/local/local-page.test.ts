import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { whyNotReady } from '../../../src/cli/local/local-page.ts';
import { unreachable } from '../../../src/client/members/member-reports.ts';

const reports = (...errors: readonly string[]) =>
  errors.map((error, i) => ({
    status: unreachable(`127.0.0.1:700${i}`),
    details: null,
    error,
  }));

describe('the health of a local cluster', () => {
  it('is good while a majority answers, though it only asks for a login', () => {
    const noauth = 'NOAUTH Authentication required.';
    assert.equal(whyNotReady(reports(noauth, noauth, 'connection refused')), null);
    assert.match(whyNotReady(reports(noauth, 'silent', 'silent'))!, /reachable/);
  });
});
