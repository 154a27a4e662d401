import type { Element } from '../collections/element.ts';
import type { Group } from '../collections/streams/group.ts';
import { type Delivery, deliveredAgain, type Pending } from '../collections/streams/pending.ts';
import type { Redelivery } from '../collections/streams/redelivery.ts';
import type { Stream } from '../collections/streams/stream.ts';
import type { StreamId } from '../collections/streams/stream-id.ts';

/** Without `Rules.batchedRedelivery`, each entry is searched for and changed on its own. The result is
 *  the same, but the counted work differs. */
export class SingleRedelivery implements Redelivery {
  private readonly stream: Stream;
  private readonly group: Group;
  private readonly delivery: Delivery;

  constructor(stream: Stream, group: Group, delivery: Delivery) {
    this.stream = stream;
    this.group = group;
    this.delivery = delivery;
  }

  pendingFrom(start: StreamId, consumer?: number): Iterable<Pending> {
    return this.group.pendingFrom(start, consumer);
  }

  longestIdle(position: number): Pending | undefined {
    return this.group.longestIdle(position);
  }

  entryOf({ id }: Pending): Element | undefined {
    return this.stream.entry(id);
  }

  deliver(pending: Pending): void {
    this.group.deliver(deliveredAgain(pending, this.delivery));
  }

  acknowledge({ id }: Pending): void {
    this.group.acknowledge(id);
  }

  forgetIdleTime(pending: Pending): void {
    this.group.forgetIdleTime(pending);
  }

  finish(): void {}
}
