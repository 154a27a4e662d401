import assert from 'node:assert/strict';
import { test } from 'node:test';
import { programOf } from '../../../src/service/commands/gateway/program-address.ts';

function addressWithoutLogin(claimedHost: string, isBesideUsers = false): string {
  const client = {
    gateway: { clientId: 1, program: { host: claimedHost, port: 4711 } },
    identity: { account: null, name: 'default' },
    isInternal: false,
    isBesideUsers,
    remote: { host: '10.0.0.7', port: 50_000 },
    settings: { name: '', libraryName: '' },
  };
  const { host, port } = programOf(client as never, { nameAt: () => 'app1:6379' });
  return `${host}:${port}`;
}

test("a program that can't log in at its gateway is shown with its own port", () => {
  assert.equal(addressWithoutLogin('127.0.0.1'), '10.0.0.7:4711');
});

test('on a different machine, it has its own address if its gateway has clients with a login', () => {
  assert.equal(addressWithoutLogin('10.0.0.8', true), '10.0.0.8:4711');
});

test("without any login, it can't pose as a program on a different machine", () => {
  assert.equal(addressWithoutLogin('10.0.0.8'), '10.0.0.7:50000');
});
