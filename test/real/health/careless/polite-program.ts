import { sleep } from '../../../until.ts';
import type { Endpoint } from '../../endpoint.ts';
import { RawLink } from '../../raw-link.ts';
import type { Words } from '../limited-node.ts';

const PAUSE_MS = 50;
const VALUE_BYTES = 1000;

/** A request, and the replies that are right. */
type Step = readonly [request: Words, reply: RegExp];

const OK = /^\+OK\r\n$/;

/** One pass of a program that keeps a value, runs jobs, and takes a lock. Only new data may get OOM. */
function stepsOf(name: string, pass: number): readonly Step[] {
  const value = `${pass}`.padStart(VALUE_BYTES, '0');
  const isValue = new RegExp(`^\\$${VALUE_BYTES}\r\n${value}\r\n$`);
  return [
    [['SET', name, value], OK],
    [['GET', name], isValue],
    [['EVAL', "return redis.call('GET', KEYS[1])", '1', name], isValue],
    [['WATCH', name], OK],
    [['MULTI'], OK],
    [['STRLEN', name], /^\+QUEUED/],
    [['EXEC'], new RegExp(`^\\*1\r\n:${VALUE_BYTES}\r\n$`)],
    [['LMOVE', `${name}:ready`, `${name}:taken`, 'LEFT', 'RIGHT'], /^\$3\r\njob/],
    [['LMOVE', `${name}:taken`, `${name}:ready`, 'LEFT', 'RIGHT'], /^\$3\r\njob/],
    [['SET', `${name}:lock`, 'mine', 'PX', '600000', 'LEASE'], OK],
    [['PUBLISH', name, 'hello'], /^:0/],
    [['SET', `${name}:new`, value], /^(\+OK|-OOM )/],
    [['DEL', `${name}:new`, `${name}:lock`], /^:/],
  ];
}

/** A program that does nothing wrong, and notes each error that it gets nevertheless. */
export class PoliteProgram {
  passes = 0;
  /** Its longest wait for a reply. */
  longestMs = 0;
  /** The request that it has sent last. */
  sent = '';
  readonly faults: Set<string> = new Set();
  private readonly name: string;
  private isRunning = true;
  private ended: Promise<void> = Promise.resolve();

  constructor(name: string) {
    this.name = name;
  }

  get hasEnded(): boolean {
    return !this.isRunning;
  }

  /** Returns when it has stored its data. */
  async start(endpoint: Endpoint): Promise<void> {
    const socket = await endpoint.dial();
    const link = new RawLink(socket);
    const { name } = this;
    await link.ask([
      ['SET', name, '0'.repeat(VALUE_BYTES)],
      ['RPUSH', `${name}:ready`, 'job'],
    ]);
    const closed = new Promise<void>((resolve) =>
      socket.on('error', () => {}).on('close', resolve),
    );
    this.ended = Promise.race([closed, this.run(link)]).then(() => {
      if (this.isRunning) this.faults.add(`${name} was closed`);
      this.isRunning = false;
      link.close();
    });
  }

  stop(): Promise<void> {
    this.isRunning = false;
    return this.ended;
  }

  private async run(link: RawLink): Promise<void> {
    for (; this.isRunning; this.passes++) {
      for (const [request, right] of stepsOf(this.name, this.passes)) {
        const sentMs = performance.now();
        this.sent = `${this.name}: ${request.slice(0, 2).join(' ')}`;
        const reply = await link.askText(request);
        this.longestMs = Math.max(this.longestMs, performance.now() - sentMs);
        if (!right.test(reply)) this.faults.add(`${this.sent} got ${reply.slice(0, 60).trim()}`);
      }
      await sleep(PAUSE_MS);
    }
  }
}
