import type { Address, Network, Stream } from '../../src/platform/network.ts';
import { RespCounter } from '../load/resp-counter.ts';
import { type Case, type Command, KEYS } from './cases.ts';
import type { Loop } from './loop.ts';

/** A load that takes longer by the loop's clock is stuck. */
const RUN_MS_MAX = 60_000;

/** What a client sends at once. */
interface Batch {
  readonly bytes: Uint8Array;
  readonly replies: number;
}

function batchOf(commands: readonly Command[]): Batch {
  const bulk = (word: string) => `$${word.length}\r\n${word}\r\n`;
  const text = commands.map((words) => `*${words.length}\r\n${words.map(bulk).join('')}`).join('');
  return { bytes: new Uint8Array(Buffer.from(text, 'latin1')), replies: commands.length };
}

/** The clients of a case. Their commands are encoded in advance, so that they add little to the count. */
export class Clients {
  private readonly loop: Loop;
  private readonly load: Case;
  private readonly batches: readonly Batch[];
  private readonly clients: readonly { readonly stream: Stream; awaited: number }[];
  private sent = 0;
  private sentMax = 0;
  /** The replies that all clients together wait for. */
  private awaited = 0;

  constructor(loop: Loop, network: Network, node: Address, load: Case) {
    const { pipeline, firstCommand = ['PING'] } = load;
    this.loop = loop;
    this.load = load;
    this.batches = Array.from({ length: Math.min(KEYS, load.operations) / pipeline }, (_, i) =>
      batchOf(Array.from({ length: pipeline }, (_, j) => load.commands(i * pipeline + j)).flat()),
    );
    this.clients = Array.from({ length: load.clients }, (_, i) => {
      const counter = new RespCounter((isError) => {
        if (isError) throw new Error(`${load.title}: ${counter.firstError}`);
        this.awaited--;
        if (--this.clients[i]!.awaited === 0) this.sendNext(i);
      });
      const stream = network.connect(node, {
        onOpen: () => stream.write(batchOf([firstCommand]).bytes),
        onBytes: (chunk) => counter.feed(chunk),
        onEnd: () => {},
        onDrain: () => {},
        onClose: () => {},
      });
      return { stream, awaited: 1 };
    });
    this.awaited = load.clients;
    this.awaitReplies();
    this.runOnce(load.before);
  }

  /** Sends at least this many operations, and waits for their replies. @returns how many it has sent */
  run(operations: number): number {
    // An even number, because a blocking pop needs the push after it.
    const batches = 2 * Math.ceil(operations / this.load.pipeline / 2);
    this.sentMax += batches;
    for (const i of this.clients.keys()) this.sendNext(i);
    this.awaitReplies();
    return batches * this.load.pipeline;
  }

  close(): void {
    this.runOnce(this.load.after);
    for (const { stream } of this.clients) stream.destroy();
  }

  private runOnce(commands: readonly Command[] | undefined): void {
    if (commands === undefined) return;
    this.send(0, batchOf(commands));
    this.awaitReplies();
  }

  private sendNext(i: number): void {
    if (this.sent === this.sentMax) return;
    this.send(i, this.batches[this.sent++ % this.batches.length]!);
  }

  private send(i: number, { bytes, replies }: Batch): void {
    const client = this.clients[i]!;
    client.awaited = replies;
    this.awaited += replies;
    client.stream.write(bytes);
  }

  private awaitReplies(): void {
    const untilMs = this.loop.now() + RUN_MS_MAX;
    while (this.awaited > 0) {
      if (this.loop.now() > untilMs) throw new Error(`${this.load.title}: replies are missing`);
      this.loop.pass();
    }
  }
}
