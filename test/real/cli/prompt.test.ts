import assert from 'node:assert/strict';
import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { Readable, Writable } from 'node:stream';
import { describe, it } from 'node:test';
import { Terminal } from '../../cli/terminal.ts';
import { missingTool } from '../../tools.ts';
import { until } from '../../until.ts';
import { type Cluster, withCluster } from '../cluster.ts';
import { DKVS } from '../program.ts';

/** `dkvs` with a pseudo-terminal, as a user sees it. */
class Person {
  private readonly child: ChildProcessByStdio<Writable, Readable, Readable>;
  private bytes = '';
  readonly exited: Promise<number | null>;

  constructor(cluster: Cluster, historyFile: string) {
    const command = `stty rows 40 cols 100; exec ${DKVS.join(' ')}`;
    this.child = spawn('script', ['--quiet', '--flush', '--return', '-c', command, '/dev/null'], {
      stdio: ['pipe', 'pipe', 'pipe'],
      env: {
        ...process.env,
        NO_COLOR: '1',
        TERM: 'xterm',
        ...cluster.environment,
        DKVS_HISTORY_FILE: historyFile,
        // The last command of the test waits for all of this time.
        DKVS_TIMEOUT: '8s',
      },
    });
    this.child.stdout.setEncoding('utf8').on('data', (text: string) => {
      this.bytes += text;
    });
    this.exited = new Promise((resolve) => this.child.on('close', resolve));
  }

  get seen(): readonly string[] {
    return Terminal.rowsOf(this.bytes);
  }

  types(keys: string): void {
    this.child.stdin.write(keys);
  }

  /** Waits for a matching row; with `isLast`, until it is the last one. */
  async sees(row: RegExp, isLast = true): Promise<void> {
    await until(
      () =>
        (isLast ? row.test(this.seen.at(-1)!) : this.seen.some((seen) => row.test(seen))) || null,
      () => `${row}, but saw:\n${this.seen.join('\n')}`,
    );
  }

  close(): void {
    this.child.kill('SIGKILL');
  }
}

describe('the prompt on a terminal', () => {
  it('continues after the leader dies', { skip: missingTool('script') }, async () => {
    await withCluster({}, async (cluster) => {
      const historyFile = join(cluster.directory, 'history');
      const person = new Person(cluster, historyFile);
      try {
        await useIt(cluster, person);
        person.types('\x04');
        assert.equal(await person.exited, 0);
      } finally {
        person.close();
      }
      assert.ok(existsSync(historyFile));
      assert.equal(readFileSync(historyFile, 'utf8'), 'SET greeting "hello world"\nGET greeting\n');
      assert.equal(statSync(historyFile).mode & 0o777, 0o600);
    });
  });
});

async function useIt(cluster: Cluster, person: Person): Promise<void> {
  const leader = await cluster.leader();
  await person.sees(new RegExp(`^${leader} leader t\\d+>$`));
  person.types('SET greet\tgreeting "hello\t');
  await person.sees(/SET greet.*hello/);
  person.types('\x03');
  person.types('AUTH hunter2\r');
  const refusal = cluster.profile.logins
    ? /\(error\) WRONGPASS /
    : /\(error\) ERR AUTH <password> called without/;
  await person.sees(refusal, false);
  person.types('SET greeting "hello world"\r');
  await person.sees(/^OK$/, false);
  // Tab completes only keys that the cluster names within a moment. The mark appears after that.
  const completes = async () => {
    person.types('GET gre\t#');
    await person.sees(/GET gre.*#/);
    const row = person.seen.at(-1)!;
    person.types('\x03');
    await person.sees(/>$/);
    return /GET greeting #$/.test(row);
  };
  await until(completes, () => `a completed key, but saw:\n${person.seen.join('\n')}`);
  // Commands about the node work, too.
  person.types(' CLIENT ID\r');
  await person.sees(/^\(integer\) \d+$/, false);
  person.types(' CONFIG GET appendonly\r');
  await person.sees(/^1\) "appendonly"$/, false);
  // The leader dies during typing. The prompt reports it and keeps the line.
  person.types('GET greet');
  await person.sees(/GET greet$/);
  await cluster.kill(leader);
  const next = await cluster.leader(cluster.others(leader));
  await person.sees(new RegExp(`^${next} leader t\\d+> GET greet$`));
  person.types('ing\r');
  await person.sees(/^"hello world"$/, false);
  await person.sees(new RegExp(`^${next} leader t\\d+>$`));
  // Without a majority, the prompt reports that the command was not applied.
  const last = cluster.others(leader, next)[0]!;
  await cluster.kill(last);
  person.types(' INCR visits\r');
  await person.sees(
    /^\(error\) (unavailable, nothing applied|[Oo]utcome unknown: |No leader: |No node reachable)/,
    false,
  );
  await person.sees(/> *$/);
}
