import { Queue } from '../../base/queue.ts';
import type { Request } from './request.ts';

/**
 * The appended requests, in the order of the log. They are kept in two parts, so that a write which waits
 * for a late answer doesn't hide the deadlines of the requests after it.
 */
export class ProposalQueue {
  /** The requests that are past their ordinary deadline. They all precede `timely`. */
  readonly late = new Queue<Request>();
  readonly timely = new Queue<Request>();

  get length(): number {
    return this.late.length + this.timely.length;
  }

  get newest(): Request | null {
    const part = this.timely.length > 0 ? this.timely : this.late;
    return part.length === 0 ? null : part.at(part.length - 1);
  }

  push(request: Request): void {
    this.timely.push(request);
  }

  peek(): Request | undefined {
    return this.late.peek() ?? this.timely.peek();
  }

  shift(): Request | undefined {
    return this.late.shift() ?? this.timely.shift();
  }
}
