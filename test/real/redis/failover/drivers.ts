import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { Cluster as IoredisCluster } from 'ioredis';
import { type Endpoint, forIoredisCluster, forNodeRedisCluster } from '../../endpoint.ts';
import { closableCluster } from '../client-drivers.ts';

type Words = readonly [name: string, key: string, ...args: string[]];

/** A client of Redis Cluster with TLS, a login, and otherwise default settings. It knows all nodes. */
export interface ClusterClient {
  readonly name: string;
  /** Several commands are a transaction. @returns the last reply */
  run(...commands: readonly Words[]): Promise<unknown>;
  close(): void;
}

const SOURCES = fileURLToPath(new URL('../../../../../test/real/redis/failover/', import.meta.url));

export function ioredis(nodes: readonly Endpoint[]): ClusterClient {
  const client = new IoredisCluster(...forIoredisCluster(nodes));
  client.on('error', () => {}); // those from which it recovers
  return {
    name: 'ioredis',
    async run(...commands) {
      if (commands.length === 1) return client.call(...commands[0]!);
      const multi = client.multi();
      for (const command of commands) multi.call(...command);
      const replies = (await multi.exec()) ?? [];
      const failed = replies.find(([error]) => error !== null);
      if (failed !== undefined) throw failed[0];
      return replies.at(-1)?.[1];
    },
    close: () => client.disconnect(),
  };
}

export async function nodeRedis(nodes: readonly Endpoint[]): Promise<ClusterClient> {
  const client = closableCluster(forNodeRedisCluster(nodes));
  client.on('error', () => {}); // those from which it recovers
  await client.connect();
  return {
    name: 'node-redis',
    async run(...commands) {
      const [, key] = commands[0]!;
      if (commands.length === 1) return client.sendCommand(key, false, [...commands[0]!]);
      const multi = client.multi();
      for (const command of commands) multi.addCommand(key, false, [...command]);
      return (await multi.exec()).at(-1);
    },
    close: () => client.destroy(),
  };
}

function argumentsFor(nodes: readonly Endpoint[]): string[] {
  const { authority, login } = nodes[0]!;
  return [authority!.file, login!.username, login!.password, ...nodes.map(({ port }) => `${port}`)];
}

export const redisPy = (python: string, nodes: readonly Endpoint[]): ClusterClient =>
  new Program('redis-py', spawn(python, [join(SOURCES, 'client.py'), ...argumentsFor(nodes)]));

export const goRedis = (program: string, nodes: readonly Endpoint[]): ClusterClient =>
  new Program('go-redis', spawn(program, argumentsFor(nodes)));

/**
 * Builds the client in Go from Debian's package golang-github-redis-go-redis-dev, or from the same files
 * in another GOPATH.
 *
 * @returns the program in the folder; null if Go 1.21 or go-redis isn't there
 */
export function buildGoRedis(
  folder: string,
  sources: string = join(SOURCES, 'go-redis'),
): string | null {
  const program = join(folder, 'client');
  const source = join(folder, 'src', 'client');
  cpSync(sources, source, { recursive: true });
  const { GOPATH = '/usr/share/gocode', ...others } = process.env;
  const env = {
    ...others,
    GOPATH: `${folder}:${GOPATH}`,
    GO111MODULE: 'off',
    GOTOOLCHAIN: 'local',
    CGO_ENABLED: '0',
  };
  try {
    execFileSync('go', ['build', '-o', program], { cwd: source, env, stdio: 'ignore' });
    return program;
  } catch {
    return null;
  }
}

/** A client in its own process, which answers one line of JSON with another. */
class Program implements ClusterClient {
  readonly name: string;
  private readonly child: ChildProcess;
  private readonly answers: AsyncIterator<string>;
  private errors = '';

  constructor(name: string, child: ChildProcess) {
    this.name = name;
    this.child = child;
    this.answers = createInterface({ input: child.stdout! })[Symbol.asyncIterator]();
    child.stderr!.on('data', (text: Buffer) => {
      this.errors += text;
    });
  }

  async run(...commands: readonly Words[]): Promise<unknown> {
    this.child.stdin!.write(`${JSON.stringify(commands)}\n`);
    const { value: line, done } = await this.answers.next();
    if (done === true) throw new Error(`${this.name} has ended: ${this.errors}`);
    const { reply, error } = JSON.parse(line) as { reply: unknown; error?: string };
    if (error !== undefined) throw new Error(error);
    return commands.length === 1 ? reply : (reply as unknown[]).at(-1);
  }

  close(): void {
    this.child.stdin!.end();
    this.child.kill();
  }
}
