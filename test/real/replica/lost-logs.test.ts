import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { connect } from '../../../src/api/client.ts';
import type { Client } from '../../../src/client/client.ts';
import { freePorts } from '../../cli/ports.ts';
import { missingTool } from '../../tools.ts';
import { sleep, until } from '../../until.ts';
import { type Cluster, withCluster } from '../cluster.ts';
import { type Command, DKVS } from '../program.ts';
import { missingMount, SmallDisk } from '../small-disk.ts';

/** Redirects the standard error of `dkvs` with a shell. `$0` is Node, `$@` its arguments. */
const redirected = (redirection: string): Command => [
  'bash',
  '-c',
  `${redirection}; exec "$0" "$@"`,
  ...DKVS,
];

/** A reader that exits after one line, and one that stops reading a full pipe. */
const READER_GONE = redirected('exec 2> >(exec head -n 1 >/dev/null)');
const READER_STOPPED = redirected(
  // The reader exits with the node, whose standard input is a pipe from this process.
  'exec 2> >(exec tail --pid=$$ -f /dev/null); head -c 65536 /dev/zero >&2',
);

const OUTPUT_READER_GONE = redirected('exec > >(exec head -c 1 >/dev/null)');
const OUTPUT_READER_STOPPED = redirected(
  'exec > >(exec tail --pid=$$ -f /dev/null); head -c 65536 /dev/zero',
);

/** Makes every node take part in two elections and log them. */
async function killEachLeader(cluster: Cluster): Promise<void> {
  // Like a closed terminal or a rotated log.
  for (const name of cluster.names) process.kill(cluster.pid(name), 'SIGHUP');
  for (let round = 1; round <= 3; round++) {
    const victim = await cluster.leader();
    await cluster.kill(victim);
    await cluster.client.command(['SET', 'round', `${round}`]);
    await cluster.start(victim);
    await cluster.caughtUp([victim]);
  }
  for (const [name, { wanted }] of cluster.exits) assert.ok(wanted, `${name} ended by itself`);
}

describe("a cluster that can't write to its log output", () => {
  it('serves if a reader has exited or stopped reading, or the disk is full', async () => {
    // Without a small disk, another reader stops.
    const disk = missingMount() === false ? new SmallDisk(1) : null;
    try {
      const programs: Record<string, Command> = { n1: READER_GONE, n2: READER_STOPPED };
      if (disk !== null) {
        const log = join(disk.path, 'n3');
        writeFileSync(log, '');
        disk.fill();
        programs['n3'] = redirected(`exec 2>>${log}`);
      }
      const program = (name: string) => programs[name] ?? READER_STOPPED;
      await withCluster({ program }, killEachLeader);
    } finally {
      disk?.remove();
    }
  });
});

/** Runs a cluster of one node on a terminal and closes the terminal. @returns how `dkvs` ended. */
async function onClosedTerminal(
  line: (port: number, directory: string) => string,
  afterwards: (client: Client, signal: (name: NodeJS.Signals) => void) => Promise<void>,
): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), 'dkvs-real-'));
  const port = await freePorts(1);
  const file = (name: string) => join(directory, name);
  const read = (name: string) => {
    return existsSync(file(name)) ? readFileSync(file(name), 'utf8').trim() || null : null;
  };
  const command = [
    // The shell must survive to report the exit code.
    "trap '' HUP",
    `${DKVS.join(' ')} ${line(port, file('data'))} & echo $! >${file('pid')}`,
    `wait $!; echo $? >${file('exit')}`,
  ].join('\n');
  const terminal = spawn('script', ['--quiet', '-c', command, '/dev/null'], { stdio: 'ignore' });
  const client = connect([`127.0.0.1:${port}`], { deadlineMs: 120_000 });
  const signal = (name: NodeJS.Signals) => process.kill(Number(read('pid')), name);
  try {
    await Promise.race([client.command(['SET', 'a', 'b']), once(terminal, 'exit')]);
    assert.equal(read('exit'), null, 'the start was refused');
    terminal.kill('SIGKILL');
    await once(terminal, 'exit');
    // An interactive shell sends this signal to its children.
    signal('SIGHUP');
    await afterwards(client, signal);
    return await until(
      () => read('exit'),
      () => 'the exit code',
    );
  } finally {
    terminal.kill('SIGKILL');
    if (read('pid') !== null && read('exit') === null) signal('SIGKILL');
    client.close();
    rmSync(directory, { recursive: true, force: true });
  }
}

describe('after the terminal is closed', { skip: missingTool('script') }, () => {
  it('a node continues and can still be stopped', async () => {
    const code = await onClosedTerminal(
      (port, directory) => `serve --name=n1 --cluster=n1=127.0.0.1:${port} --data=${directory}`,
      async (client, signal) => {
        await client.command(['SET', 'a', 'c']);
        signal('SIGTERM');
      },
    );
    assert.equal(code, '0');
  });

  it('dkvs cluster stops its nodes', async () => {
    const code = await onClosedTerminal(
      (port, directory) => `cluster --nodes=1 --port=${port} --data=${directory}`,
      async () => {},
    );
    assert.equal(code, '0');
  });
});

describe('dkvs cluster', () => {
  for (const [reader, program] of [
    ['has gone', OUTPUT_READER_GONE],
    ['has stopped reading', OUTPUT_READER_STOPPED],
  ] as const) {
    it(`keeps its nodes when the reader of its output ${reader}`, async () => {
      const directory = mkdtempSync(join(tmpdir(), 'dkvs-real-'));
      const port = await freePorts(1);
      const [shell, ...first] = program;
      const line = ['cluster', '--nodes=1', `--port=${port}`, `--data=${directory}`];
      const child = spawn(shell, [...first, ...line], { stdio: 'ignore' });
      const exited = once(child, 'exit');
      const client = connect([`127.0.0.1:${port}`], { deadlineMs: 120_000 });
      try {
        await Promise.race([client.command(['SET', 'a', 'b']), exited]);
        assert.equal(child.exitCode, null, 'the start was refused');
        // Its status line is printed again after each poll.
        await sleep(1000);
        child.kill('SIGHUP');
        await client.command(['SET', 'a', 'c']);
        child.kill('SIGTERM');
        assert.deepEqual(await exited, [0, null]);
      } finally {
        child.kill('SIGKILL');
        client.close();
        rmSync(directory, { recursive: true, force: true });
      }
    });
  }
});
