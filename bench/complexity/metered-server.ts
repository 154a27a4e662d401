import type { Socket } from 'node:net';
import { openSocket } from '../load/open-socket.ts';
import { RespCounter } from '../load/resp-counter.ts';
import { scheduledUs } from '../measure/processes.ts';
import type { BenchContext } from '../runner/benchmark.ts';

/** How many commands are sent at once. */
const PIPELINE = 500;

/** The server has answered a command with an error. */
export class CommandRefused extends Error {
  override readonly name = 'CommandRefused';
}

/** A client of one server, which tells how much CPU time the server needs for commands (Linux). */
export class MeteredServer {
  readonly name: string;
  private readonly pid: number;
  private readonly connect: () => Promise<Socket>;
  /** The first one carries the pipelines. */
  private readonly sockets: Socket[];

  private constructor(name: string, pid: number, socket: Socket, connect: () => Promise<Socket>) {
    this.name = name;
    this.pid = pid;
    this.sockets = [socket];
    this.connect = connect;
  }

  static async open(
    context: BenchContext,
    name: string,
    { port, pid }: { readonly port: number; readonly pid: number },
  ): Promise<MeteredServer> {
    const connect = async () => {
      const socket = await openSocket(port, null);
      context.onEnd(async () => void socket.destroy());
      return socket;
    };
    return new MeteredServer(name, pid, await connect(), connect);
  }

  /**
   * Sends commands in a pipeline.
   * @param commands each with single spaces between its words
   * @returns the CPU time of all threads of the server, in µs
   * @throws CommandRefused
   */
  async run(commands: readonly string[]): Promise<number> {
    const before = scheduledUs(this.pid);
    for (let from = 0; from < commands.length; from += PIPELINE)
      await this.exchange(this.sockets[0]!, commands.slice(from, from + PIPELINE));
    return scheduledUs(this.pid) - before;
  }

  /** Like `run`, but this many connections share the requests, and each sends one command at a time. */
  async runByWorkers(requests: readonly (readonly string[])[], workers: number): Promise<number> {
    while (this.sockets.length < workers) this.sockets.push(await this.connect());
    const left = requests.values();
    const work = async (socket: Socket) => {
      for (const commands of left)
        for (const command of commands) await this.exchange(socket, [command]);
    };
    const before = scheduledUs(this.pid);
    await Promise.all(this.sockets.slice(0, workers).map(work));
    return scheduledUs(this.pid) - before;
  }

  private exchange(socket: Socket, commands: readonly string[]): Promise<void> {
    const { name } = this;
    return new Promise((resolve, reject) => {
      let left = commands.length;
      const replies = new RespCounter(() => {
        if (--left > 0) return;
        socket.off('data', feed).off('close', fail);
        if (replies.firstError === '') resolve();
        else reject(new CommandRefused(`${name}: ${replies.firstError}`));
      });
      const feed = (chunk: Buffer) => replies.feed(chunk);
      const fail = () => reject(new Error(`${name} closed the connection`));
      socket.on('data', feed).on('close', fail);
      socket.write(commands.map(encode).join(''), 'latin1');
    });
  }
}

function encode(command: string): string {
  const words = command.split(' ');
  return `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`;
}
