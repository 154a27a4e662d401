import { byteString } from '../../src/base/bytes/bytes.ts';
import type { Reply } from '../../src/base/replies/reply.ts';
import { SKIPPED } from '../../src/kv/skipped-reads.ts';
import type { Work } from '../../src/kv/work.ts';
import type { Node, World } from './world.ts';

const REPORT_EVERY_MS = 5;
const UNITS_PER_MS = 500;
/** With more unsent bytes than this, a connection has some in its process, and not only in the kernel. */
const KERNEL_BYTES = 64 * 1024;

/** The private parts of a simulated stream that move bytes from the process to the network. */
interface Sending {
  readonly pipe: { pump(): void };
}

/** The private method of a world that completes a request to a disk. */
interface Disks {
  diskLater(node: Node, callback: () => void): void;
}

/** A key that makes its command take this long. @param name tells the commands apart */
export const slowKey = (ms: number, name: string | number): string => `slow:${ms}:${name};`;

/**
 * Lets commands take simulated time, at the nodes that run now. Like a real one, a blocked node reads
 * nothing, reports its work regularly, and continues no write to its disk or to the network.
 */
export class SlowCommands {
  /** The names of the nodes that have run each command, by its `slowKey`. */
  readonly runs = new Map<string, string[]>();
  /** How often a node has been blocked with unsent bytes. */
  stalledWrites = 0;
  /** Called when a node begins a slow command. */
  onBegin: (node: Node) => void = () => {};
  private readonly world: World;
  private readonly frozen = new Set<Node>();
  /** The blocked nodes, with their next turns. As in Node.js, those follow the input that has arrived. */
  private readonly blocked = new Map<Node, (() => void)[]>();

  constructor(world: World) {
    const disks = world as unknown as Disks;
    const diskLater = disks.diskLater.bind(world);
    disks.diskLater = (node, callback) =>
      diskLater(node, () =>
        this.blocked.has(node) ? node.process!.deliver(callback) : callback(),
      );
    this.world = world;
    for (const node of world.nodes) if (node.replica !== null) this.slowDown(node);
  }

  /** The number of times that slow commands have run, at this node or at all. */
  count(at?: Node): number {
    return [...this.runs.values()].flat().filter((name) => name === (at?.place.name ?? name))
      .length;
  }

  /** Stops a node for good, even in the middle of a command. */
  freeze(node: Node): void {
    this.frozen.add(node);
    node.process!.pause();
  }

  private slowDown(node: Node): void {
    const { machine, process } = node;
    node.clock!.soon = (callback) =>
      this.world.scheduler.after(0, () => {
        if (this.blocked.get(node)?.push(callback) === undefined) process!.deliver(callback);
      });
    const [apply, read] = [machine.apply.bind(machine), machine.read.bind(machine)];
    machine.apply = (entry, isAwaited) => this.ran(node, entry.record, apply(entry, isAwaited));
    machine.read = (record, ...rest) => this.ran(node, record, read(record, ...rest));
  }

  private ran<R extends Reply | null>(node: Node, record: Uint8Array, reply: R): R {
    const [key, ms] = /slow:(\d+):\w+;/.exec(byteString(record.subarray(0, 256))) ?? [];
    if (key === undefined || reply === SKIPPED || this.frozen.has(node)) return reply;
    this.runs.set(key, [...(this.runs.get(key) ?? []), node.place.name]);
    node.machine.spend(Number(ms) * UNITS_PER_MS);
    this.block(node, Number(ms));
    return reply;
  }

  /** Runs the rest of the world from within the node's command. */
  private block(node: Node, ms: number): void {
    const { network, scheduler } = this.world;
    const { work } = (node.machine as unknown as { state: { work: Work } }).state;
    const streams = [...network.host(node.place.host)!.streams];
    const stalled = streams.filter(({ bufferedBytes }) => bufferedBytes > KERNEL_BYTES);
    const pipes = stalled.map((stream) => (stream as unknown as Sending).pipe);
    const report = () => {
      if (!this.frozen.has(node)) work.whileBusy();
      reporter = scheduler.after(REPORT_EVERY_MS, report);
    };
    let reporter = scheduler.after(1, report);
    this.stalledWrites += pipes.length;
    for (const pipe of pipes) pipe.pump = () => {};
    const turns: (() => void)[] = [];
    this.blocked.set(node, turns);
    node.process!.pause();
    this.onBegin(node);
    this.world.run(ms);
    reporter.cancel();
    if (this.frozen.has(node)) return;
    this.blocked.delete(node);
    node.process!.resume();
    for (const turn of turns) node.clock!.soon(turn);
    for (const pipe of pipes) {
      Reflect.deleteProperty(pipe, 'pump');
      pipe.pump();
    }
  }
}
