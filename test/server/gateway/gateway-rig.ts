import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import { main } from '../../../src/cli/main.ts';
import { certificateFiles, writeCertificates } from '../../../src/nodejs/tls/local-certificates.ts';
import { FakeIo } from '../../cli/fake-io.ts';
import { fetchWhole } from '../../fetch-whole.ts';
import { reservePorts } from '../../real/ports.ts';
import { untilWhile } from '../../until.ts';
import { Rig } from '../settings-rig.ts';

/** The numbers of the gateway's ports in a rig. */
export const LISTEN = 5;
export const HTTP = 6;

/** `dkvs gateway` in the process of the test. */
export class ServedGateway {
  readonly io = new FakeIo();
  readonly exitCode: Promise<number>;

  constructor(flags: readonly string[], env: Readonly<Record<string, string>>) {
    Object.assign(this.io.env, env);
    this.exitCode = main(['gateway', ...flags], this.io);
  }

  get log(): string {
    return this.io.stderr.text;
  }

  async until(isSo: () => Promise<boolean> | boolean, what: string): Promise<this> {
    await untilWhile(this.exitCode, isSo, () => `${what}; the gateway logged:\n${this.log}`);
    return this;
  }

  listens(): Promise<this> {
    return this.until(() => this.io.stdout.text !== '', 'the line "ready"');
  }

  logs(line: RegExp): Promise<this> {
    return this.until(() => line.test(this.log), `${line}`);
  }

  /** @returns the exit code */
  stop(): Promise<number> {
    this.io.signal('SIGTERM');
    return this.exitCode;
  }
}

export class GatewayRig extends Rig {
  private readonly gateways: ServedGateway[] = [];

  static async create(t: TestContext): Promise<GatewayRig> {
    const rig = new GatewayRig(await reservePorts());
    t.after(() => rig.close());
    return rig;
  }

  /** Runs the command with exactly these flags and variables. */
  run(flags: readonly string[], env: Readonly<Record<string, string>> = {}): ServedGateway {
    this.gateways.push(new ServedGateway(flags, env));
    return this.gateways.at(-1)!;
  }

  /** Runs a gateway for n1, at the rig's ports unless the flags name others. */
  gateway(...flags: readonly string[]): ServedGateway {
    const places = [`--listen=${this.port(LISTEN)}`, `--http=${this.port(HTTP)}`];
    return this.run([`--connect=${this.address(1)}`, ...places, ...flags]);
  }

  /** Waits until a gateway passes its health check. */
  async ready(gateway: ServedGateway): Promise<ServedGateway> {
    await gateway.listens();
    return gateway.until(async () => (await this.get('/health/ready')) === '200 ok\n', 'health');
  }

  dial(): Socket {
    return connect(this.port(LISTEN), '127.0.0.1').on('error', () => {});
  }

  /** The status and the body of an HTTP request to the gateway. */
  async get(path: string, method = 'GET'): Promise<string> {
    const headers = { connection: 'close' };
    const reply = await fetchWhole(`http://${this.address(HTTP)}${path}`, { headers, method });
    return `${reply.status} ${reply.text}`;
  }

  /** Creates certificates in a folder, or renews them. */
  certificates(name: string, host = '127.0.0.1') {
    writeCertificates(join(this.folder, name), { hosts: [host], days: 365 });
    const files = certificateFiles(join(this.folder, name));
    const { authority, client, node } = files;
    return {
      ...files,
      ca: readFileSync(authority.cert),
      identity: { cert: readFileSync(client.cert), key: readFileSync(client.key) },
      nodeFlags: [`--tls-ca=${authority.cert}`, `--tls-cert=${node.cert}`, `--tls-key=${node.key}`],
    };
  }

  override async close(): Promise<void> {
    await Promise.all(this.gateways.flatMap((gateway) => [gateway.stop(), gateway.stop()]));
    await super.close();
  }
}

/** Types lines and then QUIT. @returns all replies but that of QUIT, separated by spaces */
export async function typeAt(socket: Socket, ...lines: readonly string[]): Promise<string> {
  socket.write([...lines, 'QUIT', ''].join('\r\n'));
  return (await text(socket))
    .replace(/\+OK\r\n$/, '')
    .replaceAll('\r\n', ' ')
    .trim();
}

/** Types a line with a short reply, and keeps the connection open. */
export async function ask(socket: Socket, line: string): Promise<string> {
  socket.write(`${line}\r\n`);
  const [reply] = await Promise.race([once(socket, 'data'), once(socket, 'end')]);
  return `${reply}`.trim();
}
