import assert from 'node:assert/strict';
import { it } from 'node:test';
import { ownService, serviceIn } from '../../src/nodejs/systemd.ts';

// The stage "production" tests the rest with a real systemd.

it('finds the name of a system service in both versions of cgroups', () => {
  for (const [cgroups, service] of [
    ['0::/system.slice/dkvs.service\n', 'dkvs'],
    ['2:cpu:/\n1:name=systemd:/system.slice/db.service\n0::/\n', 'db'],
    ['0::/system.slice/system-dkvs.slice/dkvs@n1.service\n', 'dkvs@n1'],
    ['0::/user.slice/user-1000.slice/user@1000.service/app.slice/dkvs.service\n', null],
    ['0::/system.slice/docker-1f.scope\n', null],
  ] as const)
    assert.equal(serviceIn(cgroups), service, cgroups);
});

it("doesn't take the child of a service for the service", () => {
  assert.equal(ownService({ SYSTEMD_EXEC_PID: String(process.ppid) }), null);
});
