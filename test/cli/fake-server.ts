import { createServer, type Server, type Socket } from 'node:net';

/** Returns the RESP reply to a command; null: no reply. */
export type Answer = (args: readonly string[]) => string | Buffer | null;

/** Like the first release, it has no sessions. */
const GREETING: ReadonlyMap<string, string> = new Map([
  ['CLIENT', '+OK\r\n'],
  ['ONCE', "-ERR unknown command 'ONCE', with args beginning with: 'OPEN' \r\n"],
]);

/** The part of a node's reply that shows that it is no gateway. */
const HELLO_OF_NODE = '*2\r\n$2\r\nid\r\n:1\r\n';

/** A small RESP server on a real socket, for tests of clients. */
export class FakeServer {
  readonly port: number;
  /** All commands received, in order, except the client's questions about the node and its cluster. */
  readonly received: string[][] = [];
  /** What it answers to CLUSTER NODES, as `host:port`; the last one leads. Empty: an error. */
  members: readonly string[] = [];
  membersAsked = 0;
  /** What it answers to CLUSTER MYID; null: an error. */
  id: string | null = null;
  /** After this many requests for the members, it names none. */
  membersAskedMax = Number.POSITIVE_INFINITY;
  /** The last SELECT on the connection of the command that is being answered. */
  database = 0;
  private readonly server: Server;
  private readonly sockets: Set<Socket> = new Set();

  private constructor(server: Server, port: number) {
    this.server = server;
    this.port = port;
  }

  static listen(answer: Answer, port = 0): Promise<FakeServer> {
    return new Promise((resolve, reject) => {
      const server = createServer((socket) => {
        fake.sockets.add(socket);
        socket.setNoDelay(true);
        socket.on('close', () => fake.sockets.delete(socket));
        socket.on('error', () => {});
        let unread = '';
        let database = 0;
        socket.on('data', (chunk) => {
          unread += chunk.toString('latin1');
          for (;;) {
            const taken = takeCommand(unread);
            if (taken === null) return;
            unread = unread.slice(taken.length);
            if (/^CLUSTER (MYID|NODES|INFO)$/.test(taken.args.join(' '))) {
              const asksMembers = taken.args[1] === 'NODES';
              if (asksMembers) fake.membersAsked++;
              const names = asksMembers && fake.membersAsked <= fake.membersAskedMax;
              if (taken.args[1] === 'MYID' && fake.id !== null) socket.write(bulk(fake.id));
              else socket.write(nodesOf(names ? fake.members : []));
              continue;
            }
            if (taken.args.join(' ') === 'HELLO') {
              socket.write(HELLO_OF_NODE);
              continue;
            }
            if (taken.args[0] === 'SELECT') database = Number(taken.args[1]);
            fake.database = database;
            fake.received.push(taken.args);
            const text = GREETING.get(taken.args[0]!) ?? answer(taken.args);
            if (text !== null) socket.write(typeof text === 'string' ? Buffer.from(text) : text);
          }
        });
      });
      let fake: FakeServer;
      server.on('error', reject);
      server.listen(port, '127.0.0.1', () => {
        fake = new FakeServer(server, (server.address() as { port: number }).port);
        resolve(fake);
      });
    });
  }

  get address(): string {
    return `127.0.0.1:${this.port}`;
  }

  /** The open connections. */
  get connections(): number {
    return this.sockets.size;
  }

  /** Sends this to every connected client. */
  say(text: string): void {
    for (const socket of this.sockets) socket.write(text);
  }

  close(): Promise<void> {
    for (const socket of this.sockets) socket.destroy();
    return new Promise((resolve) => {
      this.server.close(() => resolve());
    });
  }
}

function nodesOf(members: readonly string[]): string {
  if (members.length === 0) return '-ERR unknown command\r\n';
  const roleOf = (address: string) => (address === members.at(-1) ? 'master' : 'slave');
  return bulk(members.map((address) => `id ${address}@1 ${roleOf(address)}\n`).join(''));
}

function takeCommand(text: string): { args: string[]; length: number } | null {
  const head = /^\*(\d+)\r\n/.exec(text);
  if (head === null) return null;
  let at = head[0].length;
  const args: string[] = [];
  for (let i = 0; i < Number(head[1]); i++) {
    const length = /^\$(\d+)\r\n/.exec(text.slice(at));
    if (length === null) return null;
    at += length[0].length;
    if (text.length < at + Number(length[1]) + 2) return null;
    args.push(text.slice(at, at + Number(length[1])));
    at += Number(length[1]) + 2;
  }
  return { args, length: at };
}

export const bulk = (text: string): string => `$${Buffer.byteLength(text)}\r\n${text}\r\n`;

/** Answers like a single node that always leads, with enough commands for these tests. */
export function keyspace(): Answer {
  const values = new Map<string, string>();
  return (words) => {
    const [name = '', key = '', value = '', ...rest] = words.slice(words[0] === 'READS' ? 2 : 0);
    switch (name.toUpperCase()) {
      case 'SET':
        if (rest.includes('NX') && values.has(key)) return '$-1\r\n';
        values.set(key, value);
        return '+OK\r\n';
      case 'GET': {
        const found = values.get(key);
        if (found === undefined) return '$-1\r\n';
        return Buffer.from(`$${found.length}\r\n${found}\r\n`, 'latin1');
      }
      case 'DEL':
        return `:${Number(values.delete(key))}\r\n`;
      case 'EXISTS':
        return `:${Number(values.has(key))}\r\n`;
      case 'INCRBY': {
        const sum = BigInt(values.get(key) ?? 0) + BigInt(value);
        values.set(key, String(sum));
        return `:${sum}\r\n`;
      }
      case 'PING':
        return '+PONG\r\n';
      default:
        return `-ERR unknown command '${name}'\r\n`;
    }
  };
}
