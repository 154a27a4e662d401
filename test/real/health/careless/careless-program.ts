import type { Socket } from 'node:net';
import { bytesOf } from '../../../../src/base/bytes/bytes.ts';
import type { Prng } from '../../../../src/base/prng.ts';
import { TOO_MANY_CLIENTS } from '../../../../src/protocol/errors.ts';
import { encodeRequest } from '../../../../src/protocol/resp/request-writer.ts';
import { readReplies } from '../../../protocol/raw-replies.ts';
import type { Endpoint } from '../../endpoint.ts';
import { MIB, type Words } from '../limited-node.ts';
import type { Act } from './acts.ts';

/** Performs an act. It may be refused or closed, so nothing that happens to it is a fault. */
export class CarelessProgram {
  /** Rises with all bytes that the program sends or receives. */
  progress = 0;
  sentBytes = 0;
  private readonly sockets: Socket[] = [];
  /** How often each kind of error has arrived, or a connection was closed. */
  private readonly outcomes = new Map<string, number>();

  /** Returns when all connections have logged in, and begun to send. */
  async start(act: Act, endpoint: Endpoint, random: Prng): Promise<void> {
    for (let at = 0; at < act.connections; at++) {
      const socket = await endpoint.dial().catch((error: Error) => {
        if (!error.message.includes(TOO_MANY_CLIENTS)) throw error;
        this.count('refused');
      });
      if (socket !== undefined) this.sockets.push(socket);
    }
    for (const [at, socket] of this.sockets.entries()) {
      socket.on('error', () => {}).on('close', () => this.count('closed'));
      if (act.isDeaf) socket.pause();
      else this.read(socket);
      this.send(socket, act.requests(at, random.fork())[Symbol.iterator]());
    }
  }

  get summary(): string {
    const outcomes = [...this.outcomes].map(([outcome, count]) => `${count} × ${outcome}`);
    return [`sent ${(this.sentBytes / MIB).toFixed(1)} MiB`, ...outcomes].join(', ');
  }

  close(): void {
    for (const socket of this.sockets) socket.destroy();
  }

  private send(socket: Socket, requests: Iterator<Words>): void {
    const next = requests.next();
    if (next.done) return;
    const bytes = encodeRequest(next.value.map(bytesOf));
    socket.write(bytes, (error) => {
      if (error || socket.destroyed) return;
      this.progress += bytes.length;
      this.sentBytes += bytes.length;
      setImmediate(() => this.send(socket, requests));
    });
  }

  private read(socket: Socket): void {
    const feed = readReplies((reply) => {
      if (reply.kind === 'error') this.count(reply.text.split(' ', 1)[0]!);
    });
    socket.on('data', (chunk: Buffer) => {
      this.progress += chunk.length;
      feed(chunk);
    });
  }

  private count(outcome: string): void {
    this.outcomes.set(outcome, (this.outcomes.get(outcome) ?? 0) + 1);
  }
}
