import assert from 'node:assert/strict';
import {
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it, type TestContext } from 'node:test';
import { ClusterLogs } from '../../../src/cli/local/cluster-logs.ts';
import { LOG_FILE_BYTES_MAX } from '../../../src/cli/local/log-file.ts';

const newDirectory = () => mkdtempSync(join(tmpdir(), 'dkvs-logs-'));
const lineOf = (level: string, message: string, event = '') =>
  JSON.stringify({ level, event, message });

function open(t: TestContext, directory = newDirectory()) {
  const shown: string[] = [];
  const logs = new ClusterLogs(directory, (text, style) => shown.push(`${style} ${text}`));
  logs.open(['n1']);
  t.after(() => logs.close());
  return { logs, shown, directory, file: join(directory, 'logs', 'n1.log') };
}

describe('the logs of a local cluster', () => {
  it('show warnings and errors, and keep all lines in a file that only its owner reads', (t) => {
    const { logs, shown, file } = open(t);
    const lines = [
      lineOf('info', 'elected'),
      lineOf('warn', 'slow \x1b[2J'),
      lineOf('warn', 'fewer clients', 'max-clients'),
      lineOf('warn', 'not started yet', 'gateway-node'),
      lineOf('error', 'corrupt'),
      'null',
      'no JSON',
    ];
    for (const line of lines) logs.add('n1', line);
    assert.deepEqual(shown, ['yellow n1: slow \\x1b[2J', 'red n1: corrupt']);
    assert.equal(readFileSync(file, 'utf8'), `${lines.join('\n')}\n`);
    assert.equal(statSync(file).mode & 0o777, 0o600);
  });

  it('show that the gateway uses the leader again, but only after a warning', (t) => {
    const { logs, shown } = open(t);
    const routes = { first: 'info', forwarded: 'warn', direct: 'info', moved: 'info' };
    for (const [message, level] of Object.entries(routes))
      logs.add('gateway', lineOf(level, message, 'gateway-leader'));
    assert.deepEqual(shown, ['yellow gateway: forwarded', 'green gateway: direct']);
  });

  it('keep the newest lines in two files of limited size, also over several starts', (t) => {
    const directory = newDirectory();
    const line = (number: number) => `${number}`.padEnd(LOG_FILE_BYTES_MAX / 4 - 1);
    for (let number = 0; number < 10; number += 2) {
      const { logs } = open(t, directory);
      for (const one of [number, number + 1]) logs.add('n1', line(one));
    }
    const folder = join(directory, 'logs');
    const numbersIn = (name: string) =>
      readFileSync(join(folder, name), 'utf8').match(/\d/g)!.join();
    assert.deepEqual(readdirSync(folder).sort().map(numbersIn), ['8,9', '4,5,6,7']);
  });

  it("don't create a deleted data directory again", (t) => {
    const { logs, directory } = open(t);
    rmSync(directory, { recursive: true });
    for (let i = 0; i < 2; i++) logs.add('n1', 'x'.repeat(LOG_FILE_BYTES_MAX));
    assert.ok(!existsSync(directory));
  });

  it('show warnings even if no file can be written', (t) => {
    const directory = newDirectory();
    writeFileSync(join(directory, 'logs'), '');
    const { logs, shown } = open(t, directory);
    logs.add('n1', lineOf('warn', 'full'));
    assert.deepEqual(shown, ['yellow n1: full']);
  });
});
