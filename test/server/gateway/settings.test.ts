import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { parseArguments } from '../../../src/cli/arguments/arguments.ts';
import { command } from '../../../src/cli/commands/gateway.ts';
import { type CliError, ExitCode } from '../../../src/nodejs/exit.ts';
import { resolveSettings } from '../../../src/nodejs/settings/settings.ts';
import { gatewaySettings } from '../../../src/server/gateway/gateway-settings.ts';

function settingsOf(line: string) {
  const { options } = command;
  const { flags } = parseArguments(line.split(' '), options, '');
  return gatewaySettings(resolveSettings(options, options, flags, {}), () => {});
}

const OPEN = '--listen=0.0.0.0:6379';
const WITH_TLS = '--listen-cert=a --listen-key=b';
const AS_CLIENT = '--tls-cert=c --tls-key=d';

describe('the settings of a gateway', () => {
  const everywhere = { host: '0.0.0.0', port: 6379 };
  for (const [line, listen] of [
    ['--connect=db1:7001', { host: '127.0.0.1', port: 6379 }],
    ['--listen=6380', { host: '127.0.0.1', port: 6380 }],
    [`--listen=[::1]:6380 ${AS_CLIENT}`, { host: '::1', port: 6380 }],
    ['--listen=./g.sock', { path: './g.sock', mode: 0o660 }],
    ['--listen=/run/a:1 --socket-mode=0600', { path: '/run/a:1', mode: 0o600 }],
    [`${OPEN} --insecure`, everywhere],
    [`${OPEN} ${WITH_TLS}`, everywhere],
    [`${OPEN} ${WITH_TLS} ${AS_CLIENT} --listen-ca=e`, everywhere],
  ] as const) {
    it(`accept ${line}`, () => assert.deepEqual(settingsOf(line).listen, listen));
  }

  for (const [line, message] of [
    [OPEN, /not loopback, so programs must connect with TLS/],
    [`${OPEN} --tls-ca=e`, /not loopback, so programs must connect with TLS/],
    [`${OPEN} ${WITH_TLS} ${AS_CLIENT}`, /anyone could reach the nodes/],
    [`--listen=./g.sock ${WITH_TLS}`, /Unix socket has no TLS/],
    ['--listen=./g.sock --socket-mode=rw', /octal/],
    ['--listen=g.sock', /a path with a slash/],
    ['--listen=redis://:hunter2@localhost:6379', /--listen must be/],
    ['--listen-cert=a', /--listen-key is missing/],
    ['--listen-ca=e', /--listen-cert is missing/],
    ['--connect=,', /one or more nodes/],
    ['--connect=app:hunter2@db1:7001', /each as host:port/],
    ['--connect=rediss://db1:7001 --tls=off', /asks for TLS/],
    ['--connect=rediss://:hunter2@db1:7001', /takes no login/],
    ['--max-clients=0', /whole number/],
  ] as const) {
    it(`refuse ${line}`, () => {
      assert.throws(
        () => settingsOf(line),
        (error: CliError) => {
          assert.match(error.message, message);
          assert.doesNotMatch(error.message + error.hint, /hunter2/);
          return error.exitCode === ExitCode.Usage;
        },
      );
    });
  }

  it('take the nodes as --cluster spells them', () => {
    assert.deepEqual(settingsOf('--connect=n1=db1:7001,n-2=[::1]:7002@17002,db3:7003').nodes, [
      { host: 'db1', port: 7001 },
      { host: '::1', port: 7002 },
      { host: 'db3', port: 7003 },
    ]);
  });

  it('require TLS to the nodes of a rediss URL', () => {
    const { tls, listenTls } = settingsOf('--connect=rediss://db1:7001 --tls=optional --tls-ca=e');
    assert.deepEqual([tls, listenTls], [{ mode: 'required', files: { ca: 'e' } }, null]);
  });
});
