import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect } from '../../src/api/client.ts';
import type { RespValue } from '../../src/protocol/resp/reply-reader.ts';
import type { PortBlock } from '../real/ports.ts';
import { PATIENCE_MS } from '../until.ts';
import { ServedNode } from './served-node.ts';

function textOf(value: RespValue): string {
  if ('bytes' in value) return Buffer.from(value.bytes).toString();
  if ('items' in value) return value.items.map(textOf).join(' ');
  return 'text' in value ? value.text : JSON.stringify(value);
}

/** The nodes, ports and files of one test of settings. Node N has the name nN, and the port `port(N)`. */
export class Rig {
  readonly folder = mkdtempSync(join(tmpdir(), 'dkvs-settings-'));
  private readonly ports: PortBlock;
  private readonly nodes: ServedNode[] = [];

  constructor(ports: PortBlock) {
    this.ports = ports;
  }

  port(number: number): number {
    return this.ports.first + number;
  }

  address(number: number): string {
    return `127.0.0.1:${this.port(number)}`;
  }

  /** @returns the path of a new file with this text */
  file(text: string): string {
    const path = join(this.folder, text);
    writeFileSync(path, text, { mode: 0o600 });
    return path;
  }

  /** Starts a node, and waits until it is ready. */
  async serve(number: number, ...flags: readonly string[]): Promise<ServedNode> {
    const name = `n${number}`;
    const node = new ServedNode([`--name=${name}`, `--data=${join(this.folder, name)}`, ...flags]);
    this.nodes.push(node);
    await node.ready();
    return node;
  }

  /** Starts a new cluster, with a node for each list of flags. */
  cluster(...flags: readonly (readonly string[])[]): Promise<ServedNode[]> {
    const members = flags.map((_, at) => `n${at + 1}=${this.address(at + 1)}`);
    return Promise.all(flags.map((own, at) => this.serve(at + 1, `--cluster=${members}`, ...own)));
  }

  /** Starts n1 as a cluster of one node, and waits until it leads. */
  async alone(...flags: readonly string[]): Promise<ServedNode> {
    const node = (await this.cluster(flags))[0]!;
    await node.until(() => node.io.stderr.text.includes('is the leader'), 'a leader');
    return node;
  }

  /** The reply of the node at this address, or the client's error, as text. */
  async ask(
    line: string,
    address = this.address(1),
    options: Parameters<typeof connect>[1] = {},
  ): Promise<string> {
    const client = connect([address], { deadlineMs: PATIENCE_MS, ...options });
    try {
      return await client.commandTo(address, line.split(' ')).then(textOf, String);
    } finally {
      client.close();
    }
  }

  async close(): Promise<void> {
    for (const { io } of this.nodes) io.signal('SIGTERM');
    await Promise.all(this.nodes.map(({ exitCode }) => exitCode));
    this.ports.release();
  }
}
