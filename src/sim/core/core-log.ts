import type { SnapshotInfo } from '../../base/log/snapshot.ts';
import type { Message } from '../../raft/messages.ts';
import type { TraceEvent } from '../../raft/trace.ts';
import type { EventLog } from '../event-log.ts';
import { sayMessage, sayTrace } from '../trace-text.ts';
import type { CoreCluster } from './core-cluster.ts';
import type { CoreNode } from './core-node.ts';
import { lastIndexOf } from './durable-image.ts';
import type { Loss, Witness } from './witness.ts';

/** Writes every event of a cluster of cores to the run's log. */
export class CoreLog implements Partial<Witness> {
  private readonly cluster: CoreCluster;
  private readonly log: EventLog;

  constructor(cluster: CoreCluster, log: EventLog) {
    this.cluster = cluster;
    this.log = log;
  }

  started({ id, name, incarnation, image }: CoreNode): void {
    const { hardState, base } = image;
    const { currentTerm, suspect } = hardState;
    const length = lastIndexOf(image);
    this.add(1, id, length, currentTerm);
    const covered = base.index === 0 ? '' : `, ${base.index} of them in a snapshot`;
    const as = suspect ? ', a suspect' : '';
    this.line(
      name,
      () => `starts (run ${incarnation}): ${length} entries${covered}, term ${currentTerm}${as}`,
    );
  }

  crashed({ id, name }: CoreNode, requests: number, kept: number): void {
    this.add(2, id, requests, kept);
    this.line(
      name,
      () => `crashes; its disk had completed ${kept} of ${requests} pending requests`,
    );
  }

  corrupted({ id, name, image }: CoreNode): void {
    const length = lastIndexOf(image);
    this.add(3, id, length, 0);
    this.line(name, () => `has a corrupt log, intact up to ${length}`);
  }

  sent(node: CoreNode, message: Message): void {
    this.message(4, 'sends', node.name, message);
  }

  delivered(message: Message): void {
    this.message(5, 'hears', `n${message.to}`, message);
  }

  lost(message: Message, why: Loss): void {
    this.message(6, `loses (${why})`, '  ', message);
  }

  duplicated(message: Message): void {
    this.message(7, 'repeats', '  ', message);
  }

  traced({ id, name }: CoreNode, event: TraceEvent): void {
    this.add(8, id, event.term, event.kind.length);
    this.line(name, () => sayTrace(event));
  }

  durable({ id, name, image, durableSequence }: CoreNode): void {
    const length = lastIndexOf(image);
    this.add(9, id, durableSequence, length);
    this.line(name, () => `#${durableSequence} is durable: a log up to ${length}`);
  }

  read({ id, name }: CoreNode, entries: number): void {
    this.add(10, id, entries, 0);
    this.line(name, () => `reads ${entries} entries back`);
  }

  snapshotTaken({ id, name }: CoreNode, snapshot: SnapshotInfo): void {
    this.add(12, id, snapshot.index, snapshot.bytes);
    this.line(name, () => `has taken snapshot ${snapshot.id} up to ${snapshot.index}`);
  }

  snapshotRead({ id, name }: CoreNode, found: boolean): void {
    this.add(13, id, found ? 1 : 0, 0);
    this.line(name, () => (found ? 'reads a chunk of a snapshot' : 'fails to read a snapshot'));
  }

  received({ id, name }: CoreNode, snapshot: SnapshotInfo, outcome: string): void {
    this.add(14, id, snapshot.index, outcome.length);
    this.line(
      name,
      () => `has received snapshot ${snapshot.id} up to ${snapshot.index}: ${outcome}`,
    );
  }

  /** Logs an event on the network, or something that the test has done to a node. */
  did(name: string, what: string): void {
    this.add(11, name.length, what.length, 0);
    this.line(name, () => what);
  }

  private message(kind: number, verb: string, name: string, message: Message): void {
    const { from, to, term } = message;
    this.add(kind, from * 8 + to, term, message.kind.length);
    this.line(name, () => `${verb} n${from} -> n${to} ${sayMessage(message)}`);
  }

  private add(kind: number, a: number, b: number, c: number): void {
    this.log.add(this.cluster.nowMs, kind, a, b, c);
  }

  private line(name: string, say: () => string): void {
    this.log.line(this.cluster.nowMs, name, say, call);
  }
}

const call = (say: () => string): string => say();
