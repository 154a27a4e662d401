import { countOf } from '../checks/arguments.ts';
import {
  checkedOptions,
  duration,
  durationOrZero,
  type OptionRules,
} from '../checks/option-check.ts';
import { JsonValues } from '../context/json-values.ts';
import { type Schema, schemaOf } from '../context/schema.ts';
import { type Duration, msOf, msOrZeroOf } from '../duration.ts';
import { type QueuePart, queueKey } from './queue-layout.ts';

/** The options of a queue. Only `schema` matters for adding jobs; the others apply to this process's
 *  workers. */
export interface QueueOptions<T> {
  /** Checks each payload when it is added, and before it is handled. */
  readonly schema?: Schema<T>;
  /**
   * How many attempts a job may use before it fails for good. If its process dies during the last one,
   * the job gets that attempt again, until it has seen three deaths (or `attempts`, if that is fewer).
   * Default: 5.
   */
  readonly attempts?: number;
  /** The pause after the first failed attempt. It doubles each time, up to an hour. Default: 1 s. */
  readonly backoff?: Duration;
  /** The job of a dead worker runs again after this time. Default: 30 s. */
  readonly lease?: Duration;
  /**
   * An attempt fails if its handler runs for longer. The worker can't stop the handler, but no longer
   * counts it towards `concurrency`. Default: no limit, so a handler that hangs keeps its job.
   */
  readonly timeout?: Duration;
}

const OPTIONS: OptionRules<QueueOptions<unknown>> = {
  schema: schemaOf,
  attempts: countOf,
  backoff: durationOrZero,
  lease: duration,
  timeout: duration,
};

export const DEFAULT_LEASE = '30s';
const BACKOFF_MS_MAX = 3_600_000;

/** The name and the checked options of a queue. */
export class QueueSettings<T> {
  readonly name: string;
  readonly payloads: JsonValues<T>;
  readonly attempts: number;
  readonly leaseMs: number;
  readonly timeoutMs: number | null;
  readonly key = (part: QueuePart): string => queueKey(this.name, part);
  private readonly backoffMs: number;

  /** @throws UsageError if the name or an option is invalid */
  constructor(name: string, options: QueueOptions<T>) {
    const checked = checkedOptions('queue', options, OPTIONS);
    const { attempts = 5, backoff = '1s', lease = DEFAULT_LEASE, schema, timeout } = checked;
    this.name = name;
    this.payloads = new JsonValues(name, schema, `the queue ${name}`);
    this.attempts = countOf(attempts, 'attempts');
    this.backoffMs = msOrZeroOf(backoff, 'backoff');
    this.leaseMs = msOf(lease, 'lease');
    this.timeoutMs = timeout === undefined ? null : msOf(timeout, 'timeout');
  }

  /** The pause after this attempt has failed, in ms. */
  backoffAfter(attempt: number): number {
    const doubled = this.backoffMs * 2 ** Math.min(attempt - 1, 32);
    return Math.min(doubled, Math.max(BACKOFF_MS_MAX, this.backoffMs));
  }
}
