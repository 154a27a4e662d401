import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { connect } from '../../../src/api/client.ts';
import { fetchWhole, unanswered } from '../../fetch-whole.ts';
import { page } from '../../structure/documents.ts';
import { ROOT } from '../../structure/sources.ts';
import { until } from '../../until.ts';
import { reservePorts } from '../ports.ts';
import { Program } from '../program.ts';

/** Three instances of the service in the guide, on ports of this test. */
class Service {
  private readonly directory = mkdtempSync(join(tmpdir(), 'dkvs-service-'));
  private readonly programs = new Map<string, Program>();
  private readonly firstPort: number;

  constructor(firstPort: number) {
    this.firstPort = firstPort;
    const [program] = page('docs/building/embedded.md').blocks.filter(
      ({ language }) => language === 'mjs',
    );
    const text = program!.lines
      .join('\n')
      .replace(/:700(\d)/g, (_, n) => `:${firstPort + Number(n)}`);
    mkdirSync(join(this.directory, 'node_modules'));
    symlinkSync(ROOT, join(this.directory, 'node_modules', 'dkvs'));
    symlinkSync(
      join(ROOT, 'node_modules', '@types'),
      join(this.directory, 'node_modules', '@types'),
    );
    for (const file of ['service.mjs', 'typed.mts'])
      writeFileSync(join(this.directory, file), text);
  }

  checkTypes(): void {
    const compiler = join(ROOT, 'node_modules', 'typescript', 'bin', 'tsc');
    const flags = '--noEmit --strict --noUncheckedIndexedAccess --module nodenext --types node';
    execFileSync(process.execPath, [compiler, ...flags.split(' '), 'typed.mts'], {
      cwd: this.directory,
      encoding: 'utf8',
    });
  }

  /** Sends requests until the instance refuses them. @param statuses gets those of the answers */
  async load(name: string, statuses: number[]): Promise<void> {
    for (;;) {
      const response = await fetchWhole(`http://127.0.0.1:${this.portOf(name)}/`).catch(unanswered);
      if (response === null) return;
      statuses.push(response.status);
    }
  }

  private portOf(name: string): number {
    return this.firstPort + 10 + Number(name.slice(1));
  }

  start(name: string): void {
    const command = [process.execPath, 'service.mjs', name, `${this.portOf(name)}`] as const;
    this.programs.set(name, new Program(command, { cwd: this.directory }));
  }

  /** Asks one instance until it answers. */
  async visit(name: string, cookie: string): Promise<{ text: string; cookie: string }> {
    const ask = async () => {
      const headers = cookie === '' ? {} : { cookie };
      const url = `http://127.0.0.1:${this.portOf(name)}/`;
      const response = await fetchWhole(url, { headers }).catch(unanswered);
      if (response === null) return null;
      const text = response.text;
      return { text, cookie: response.headers.get('set-cookie')!.split(';')[0]! };
    };
    return await until(ask, () => `an answer from ${name}`);
  }

  async end(name: string, signal: NodeJS.Signals): Promise<number> {
    return await this.programs.get(name)!.end(signal);
  }

  /** Kills only the process of an instance's node. @returns the instance */
  async killNode(name: string): Promise<Program> {
    const address = `127.0.0.1:${this.firstPort + Number(name.slice(1))}`;
    await using client = connect([address], { deadlineMs: 60_000 });
    const info = await client.commandTo(address, ['INFO', 'server']);
    assert.ok(info.kind === 'bulk');
    process.kill(
      Number(/process_id:([1-9]\d*)/.exec(Buffer.from(info.bytes).toString())![1]),
      'SIGKILL',
    );
    return this.programs.get(name)!;
  }

  /** The instances that have kept house. */
  get housekeepers(): readonly string[] {
    return [...this.programs].flatMap(([name, { stdout }]) => {
      return stdout.includes('keeps house') ? [name] : [];
    });
  }

  async close(): Promise<void> {
    await Promise.all([...this.programs.values()].map((program) => program.end('SIGKILL')));
    rmSync(this.directory, { recursive: true });
  }
}

describe('the service with embedded nodes', () => {
  it('says why and exits when its node is killed, also without a majority', async () => {
    const ports = await reservePorts();
    const service = new Service(ports.first);
    try {
      for (const name of ['n1', 'n2', 'n3']) service.start(name);
      for (const name of ['n1', 'n2']) await service.visit(name, '');
      for (const name of ['n1', 'n2']) {
        const instance = await service.killNode(name);
        assert.equal(await instance.ended(), 1);
        assert.match(instance.stderr, /dkvs: node-failed: .*SIGKILL/);
      }
    } finally {
      await service.close();
      ports.release();
    }
  });

  it('keeps its sessions when an instance is killed, and stops cleanly under load', async () => {
    const ports = await reservePorts();
    const service = new Service(ports.first);
    try {
      service.checkTypes();
      for (const name of ['n1', 'n2', 'n3']) service.start(name);
      const first = await service.visit('n1', '');
      assert.match(first.text, /^visit 1, answered by n1/);
      const second = await service.visit('n2', first.cookie);
      assert.match(second.text, /^visit 2, answered by n2/);
      const housekeeper = await until(
        () => service.housekeepers[0] ?? null,
        () => 'a housekeeper',
      );
      await service.end(housekeeper, 'SIGKILL');
      const [other, third] = ['n1', 'n2', 'n3'].filter((name) => name !== housekeeper);
      assert.match((await service.visit(other!, first.cookie)).text, /^visit 3/);
      await until(
        () => service.housekeepers.length === 2,
        () => 'another housekeeper',
      );
      service.start(housekeeper);
      assert.match((await service.visit(housekeeper, first.cookie)).text, /^visit 4/);
      const statuses: number[] = [];
      const loads = Array.from({ length: 16 }, () => service.load(third!, statuses));
      await until(
        () => statuses.length > 50,
        () => 'load',
      );
      assert.equal(await service.end(third!, 'SIGTERM'), 0);
      await Promise.all(loads);
      assert.deepEqual([...new Set(statuses)], [200]);
    } finally {
      await service.close();
      ports.release();
    }
  });
});
