import assert from 'node:assert/strict';
import { cpSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { until } from '../../until.ts';
import { Endpoint } from '../endpoint.ts';
import { Operator } from '../operator.ts';
import { production } from '../profile.ts';
import type { Program } from '../program.ts';
import { RawLink } from '../raw-link.ts';

// Every way to start a node, with every protection: it holds, or the start is refused.

/** A spelling of 127.0.0.1 that a node takes for a network address, so the test stays on loopback. */
const NETWORK = '127.1';

const { authority, cliFlags, logins, nodeFlags } = production();
const flagsFor = (name: RegExp) => nodeFlags.filter((flag) => name.test(flag)).join(' ');
const FLAGS = {
  password: flagsFor(/^--admin-password/),
  secret: flagsFor(/^--peer-secret/),
  tls: flagsFor(/^--tls/),
  network: '',
  insecure: '--insecure',
};
type Protection = keyof typeof FLAGS;

const SETTINGS: readonly (readonly Protection[])[] = [
  ['password'],
  ['network'],
  ['network', 'secret'],
  ['network', 'secret', 'password'],
  ['network', 'tls', 'password'],
  ['network', 'secret', 'tls'],
  ['network', 'secret', 'tls', 'password'],
  ['network', 'insecure', 'password'],
  ['network', 'insecure'],
];

/** The directories to start from, and whether their cluster is closed already. */
const PASTS = {
  'a new cluster': false,
  'an open cluster that was stopped': false,
  'an open cluster that was killed': false,
  'a closed cluster': true,
  'the backup of an open cluster': false,
  'the backup of an open cluster, restored with a password': true,
  'the backup of a closed cluster': true,
};
type Past = keyof typeof PASTS;

let operator: Operator;
const port = (number = 0) => Number(operator.address(number).split(':')[1]);
const member = () => `--name n1 --cluster n1=${operator.address(0)}`;
const folderOf = (past: Past) => `past-${Object.keys(PASTS).indexOf(past)}`;

async function succeeds(command: string): Promise<void> {
  const job = operator.type(command);
  assert.equal(await job.ended(), 0, job.output);
}

before(async () => {
  operator = await Operator.create();
  const login = cliFlags.slice(1).join(' ');
  for (const [past, flags, client, signal] of [
    ['an open cluster that was stopped', '', '', 'SIGTERM'],
    ['an open cluster that was killed', '', '', 'SIGKILL'],
    ['a closed cluster', FLAGS.password, login, 'SIGTERM'],
  ] as const) {
    const node = await operator.serve(`dkvs serve ${member()} --data ${folderOf(past)} ${flags}`);
    const connect = `--connect ${operator.address(0)} ${client}`;
    await succeeds(`dkvs set key secret ${connect}`);
    if (signal === 'SIGTERM') await succeeds(`dkvs backup ${folderOf(past)}.backup ${connect}`);
    await node.end(signal);
  }
  for (const [past, source, flags] of [
    ['the backup of an open cluster', 'an open cluster that was stopped', ''],
    [
      'the backup of an open cluster, restored with a password',
      'an open cluster that was stopped',
      FLAGS.password,
    ],
    ['the backup of a closed cluster', 'a closed cluster', ''],
  ] as const)
    await succeeds(
      `dkvs restore ${folderOf(source)}.backup ${member()} --data ${folderOf(past)} ${flags}`,
    );
});
after(() => operator.close());

/** The replies to a read without a login, at every read level; empty if the connection fails. */
async function anonymousReplies(at: number, hasTls: boolean): Promise<string> {
  const socket = new Endpoint(at, hasTls ? authority : null).open().on('error', () => {});
  const link = new RawLink(socket);
  const closed = new Promise<Buffer[]>((resolve) => socket.on('close', () => resolve([])));
  const reads = ['stale', 'index', 'log'].map((level) => ['READS', level, 'GET', 'key']);
  const replies = await Promise.race([link.ask(reads), closed]);
  link.close();
  return replies.join('');
}

/** Reads without a login, again and again from the node's start, until `isDone`. */
async function assertClosedUntil(
  at: number,
  hasTls: boolean,
  isDone: () => boolean,
): Promise<void> {
  const check = async () => {
    const wasDone = isDone();
    assert.match(await anonymousReplies(at, hasTls), /^(-(NOAUTH|LOADING) .*\r\n)*$/);
    return wasDone;
  };
  await until(check, () => 'the end of the start');
}

async function assertAdminReads(node: Program, at: number, hasTls: boolean, value: RegExp) {
  await node.prints(/^ready |^DKVS: /m);
  const flags = cliFlags.slice(hasTls ? 0 : 1).join(' ');
  const job = operator.type(`dkvs get key --connect 127.0.0.1:${at} ${flags}`);
  await assertClosedUntil(at, hasTls, () => job.hasEnded);
  assert.match(job.output, value);
  assert.match(await anonymousReplies(at, hasTls), /^-NOAUTH /);
}

for (const [past, wasClosed] of Object.entries(PASTS) as [Past, boolean][]) {
  describe(`a node of ${past}`, () => {
    for (const settings of SETTINGS) {
      const has = (protection: Protection) => settings.includes(protection);
      const isClosed = wasClosed || has('password');
      const isRefused =
        has('network') && !has('insecure') && !(has('secret') && has('tls') && isClosed);
      const outcome = isRefused ? 'is refused' : isClosed ? 'is closed' : 'is open';
      it(`${outcome} with ${settings.join(', ')}`, async (t) => {
        const data = join(operator.directory, 'data');
        rmSync(data, { recursive: true, force: true });
        const isNew = past === 'a new cluster';
        const filter = (path: string) => !basename(path).startsWith('lock');
        if (!isNew)
          cpSync(join(operator.directory, folderOf(past)), data, { recursive: true, filter });
        const listen = has('network') ? `--listen ${NETWORK}:${port()}` : '';
        const flags = settings.map((name) => FLAGS[name]).join(' ');
        const node = operator.type(`dkvs serve ${member()} --data data ${listen} ${flags}`);
        t.after(() => node.end('SIGKILL'));
        if (isRefused) {
          await assertClosedUntil(port(), has('tls'), () => node.hasEnded);
          assert.equal(node.code, 2, node.output);
          assert.match(node.stderr, /is not loopback.*--insecure/s);
        } else if (isClosed) {
          await assertClosedUntil(port(), has('tls'), () => /^ready /m.test(node.stdout));
          await assertAdminReads(node, port(), has('tls'), isNew ? /^(\(nil\))?\n?$/ : /^secret$/m);
          if (has('tls')) assert.match(await anonymousReplies(port(), false), /^$|TLS/);
        } else {
          const isServed = async () =>
            /^\*2\r\n[^-]*(-1[^-]*)*$/.test(await anonymousReplies(port(), false));
          await until(isServed, () => node.output);
        }
      });
    }
  });
}

describe('a node that joins an open cluster', () => {
  for (const [outcome, flags] of [
    ['is refused on a network without TLS', FLAGS.secret],
    ['closes it if it has a password', `${FLAGS.secret} ${FLAGS.password} --insecure`],
  ] as const) {
    it(outcome, async (t) => {
      for (const name of ['first', 'second'])
        rmSync(join(operator.directory, name), { recursive: true, force: true });
      const first = await operator.serve(`dkvs serve ${member()} --data first ${FLAGS.secret}`);
      t.after(() => first.end('SIGKILL'));
      await succeeds(`dkvs set key secret --connect ${operator.address(0)}`);
      const place = `--address ${operator.address(1)} --listen ${NETWORK}:${port(1)}`;
      const node = operator.type(
        `dkvs serve --name n2 --join ${operator.address(0)} ${place} --data second ${flags}`,
      );
      t.after(() => node.end('SIGKILL'));
      const isOver = () => node.hasEnded || node.stderr.includes('first-administrator');
      await assertClosedUntil(port(1), false, isOver);
      if (outcome.startsWith('is refused')) assert.match(node.stderr, /needs TLS/);
      else await assertAdminReads(node, port(), false, /^secret$/m);
    });
  }
});

describe('dkvs cluster', () => {
  for (const [how, variable, flag] of [
    ['DKVS_ADMIN_PASSWORD', `export DKVS_ADMIN_PASSWORD=${logins!.admin.password}`, ''],
    ['--admin-password-file', '', FLAGS.password],
  ] as const) {
    it(`is closed with ${how}, also if it has run before`, async (t) => {
      const command = `dkvs cluster --nodes 1 --port ${port()} --data local${how}`;
      const open = operator.type(command);
      t.after(() => open.end('SIGTERM'));
      await open.prints(/^DKVS: /m);
      await succeeds(`dkvs set key secret --connect ${operator.address(0)}`);
      await open.end('SIGTERM');
      const closed = operator.type(`${variable}\n${command} ${flag}`);
      t.after(() => closed.end('SIGTERM'));
      await assertAdminReads(closed, port(), false, /^secret$/m);
      assert.match(await anonymousReplies(port(98), false), /^-NOAUTH /);
      await closed.prints(/export DKVS_USER=admin.*n1 .* leader /s);
    });
  }
});
