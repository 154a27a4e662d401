import { createInterface } from 'node:readline';
import type { Client } from '../../../src/client/client.ts';
import type { Cluster } from '../cluster.ts';
import { type Command, lastLines, type Program } from '../program.ts';
import { killGroup, startInGroup } from '../redis/sentinel/programs.ts';
import { isRqIdle, QUEUES, type QueueName } from '../redis/sentinel/queues.ts';

/** The ways in which a program uses the cluster: a long-lived client, a new one for each command, a
 *  subscriber, and two more long-lived clients, which overwrite keys and watch them. */
export type Part = 'old' | 'new' | 'subscriber' | 'overwrite' | 'watch';

/** What a user has seen during one fault. */
export interface Account {
  /** How often each error was reported, without its numbers. */
  readonly errors: Readonly<Record<string, number>>;
  /** Acknowledged increments or jobs without an effect. */
  readonly lost: number;
  /** Keys that have an earlier value than their last acknowledged one. */
  readonly reverted: number;
  /** Increments or jobs with more than one effect. */
  readonly doubled: number;
  /** Increments with an effect, although their error says that nothing was applied. */
  readonly falselyRefused: number;
  /** How long the quickest doubled or falsely refused attempt took; Infinity if there is none. */
  readonly quickestWrongMs: number;
  /** The longest time from an attempt of the long-lived client until it was served again. */
  readonly unservedMs: number;
}

interface Attempt {
  readonly beganMs: number;
  tookMs: number | null;
  outcome: 'acknowledged' | 'refused' | 'unknown';
}

let lastNumber = 0;

/** Numbers all attempts and messages, so that later ones can be told from earlier ones. */
export const nextNumber = (): number => ++lastNumber;

/** A row of the matrix: the processes of one library. */
export abstract class User {
  /** For each part, the number of its latest attempt that has succeeded. */
  readonly served = new Map<Part, number>();
  /** The attempts since the last account. */
  private readonly attempts = new Map<number, Attempt>();
  private unservedSinceMs: number | null = null;
  private unservedMs = 0;
  private errors: Record<string, number> = {};

  abstract readonly parts: readonly Part[];
  /** The process that has to survive. */
  protected abstract readonly program: Program;

  get hasExited(): boolean {
    return this.program.hasEnded;
  }

  /** Begins new attempts, as far as the earlier ones have ended.
   *  @param isAsked whether the matrix waits until this part is served. Costly attempts are only made
   *  then. */
  abstract work(isAsked: (part: Part) => boolean): void;
  /** Whether a new fault would find the user between two jobs. */
  isIdle(_cluster: Cluster): Promise<boolean> {
    return Promise.resolve(true);
  }

  /** How often each of these attempts has taken effect; -1 if only the first write of `overwrite` has. */
  protected abstract effectsOf(attempts: readonly number[], client: Client): Promise<number[]>;
  abstract close(): Promise<void>;

  protected begin(part: Part): number {
    const beganMs = performance.now();
    if (part === 'old') this.unservedSinceMs ??= beganMs;
    const attempt = nextNumber();
    this.attempts.set(attempt, { beganMs, tookMs: null, outcome: 'unknown' });
    return attempt;
  }

  protected succeeded(part: Part, attempt: number): void {
    if (attempt <= (this.served.get(part) ?? 0)) return;
    this.served.set(part, attempt);
    if (part !== 'old' || this.unservedSinceMs === null) return;
    this.unservedMs = Math.max(this.unservedMs, performance.now() - this.unservedSinceMs);
    this.unservedSinceMs = null;
  }

  protected ended(number: number, outcome: Attempt['outcome']): void {
    const attempt = this.attempts.get(number);
    if (attempt === undefined || attempt.tookMs !== null) return;
    attempt.outcome = outcome;
    attempt.tookMs = performance.now() - attempt.beganMs;
  }

  protected failed(part: Part, text: string): void {
    const error = `${part}: ${text.replace(/[\d.]*\d/g, '#').slice(0, 110)}`;
    this.errors[error] = (this.errors[error] ?? 0) + 1;
  }

  async account(client: Client, hasFailed: boolean): Promise<Account> {
    const { errors, program, unservedMs } = this;
    this.unservedMs = 0;
    if (hasFailed) errors[lastLines('it printed last', program.output)] = 1;
    const attempts = [...this.attempts];
    this.attempts.clear();
    this.errors = {};
    const numbers = attempts.map(([attempt]) => attempt);
    const effects = await this.effectsOf(numbers, client);
    const all = attempts.map(([, attempt], at) => ({ ...attempt, effects: effects[at]! }));
    const lost = all.filter((one) => one.outcome === 'acknowledged' && one.effects === 0);
    const doubled = all.filter((one) => one.effects > 1);
    const refused = all.filter((one) => one.outcome === 'refused' && one.effects > 0);
    const times = [...doubled, ...refused].map(
      (one) => one.tookMs ?? performance.now() - one.beganMs,
    );
    return {
      errors,
      lost: lost.length,
      reverted: all.filter((one) => one.outcome === 'acknowledged' && one.effects < 0).length,
      doubled: doubled.length,
      falselyRefused: refused.length,
      quickestWrongMs: Math.min(...times),
      unservedMs,
    };
  }
}

const eachLine = (program: Program, take: (words: string[]) => void) =>
  createInterface({ input: program.process.stdout! }).on('line', (line) => take(line.split(' ')));

/** A cluster client costs much more to create than to use. */
const NEW_CLIENT_EVERY_MS = 2000;

/**
 * A program of clients/. For a line `old KEY FORM` or `new KEY FORM`, it increments the key once, and
 * prints `done KEY` or `failed KEY ERROR`. It prints `heard MESSAGE` for each message on the channel
 * `news`. With the form `multi` or `pipeline`, it sends GET, PUBLISH and INCR in that way.
 *
 * The part `watch` sends WATCH, GET, MULTI, INCR and EXEC. The part `overwrite` sets the key to -1, and then
 * to 1 even if that has failed. Each has a form of the same name.
 */
export class Counter extends User {
  readonly parts: readonly Part[];
  protected readonly program: Program;
  private readonly pending = new Map<number, Part>();
  private readonly forms: readonly string[];
  private sent = 0;
  private newAtMs = 0;

  constructor(command: Command, cwd: string, parts: readonly Part[], forms: readonly string[]) {
    super();
    this.forms = forms;
    this.parts = parts;
    this.program = startInGroup(command, cwd);
    eachLine(this.program, ([word, key, ...error]) => {
      const attempt = Number(key);
      if (word === 'heard') this.succeeded('subscriber', attempt);
      const part = this.pending.get(attempt);
      if (part === undefined) return;
      this.pending.delete(attempt);
      const text = error.join(' ');
      if (word === 'failed') {
        this.failed(part, text);
        this.ended(
          attempt,
          /nothing was applied|was not applied/.test(text) ? 'refused' : 'unknown',
        );
      } else {
        this.ended(attempt, 'acknowledged');
        this.succeeded(part, attempt);
      }
    });
  }

  work(): void {
    const busy = [...this.pending.values()];
    for (const part of ['old', 'overwrite', 'watch'] as const)
      if (this.parts.includes(part) && !busy.includes(part)) this.send(part);
    // New clients that hang only delay the next one. At a fixed rate, they would pile up on a busy
    // machine, and slow each other down until none of them finishes in time.
    const unfinished = busy.filter((part) => part === 'new').length;
    if (performance.now() < this.newAtMs + NEW_CLIENT_EVERY_MS * Math.max(1, unfinished)) return;
    this.newAtMs = performance.now();
    this.send('new');
  }

  private send(part: Part): void {
    const attempt = this.begin(part);
    this.pending.set(attempt, part);
    const form =
      part === 'old' || part === 'new' ? this.forms[this.sent++ % this.forms.length] : part;
    this.program.process.stdin!.write(`${part} ${attempt} ${form}\n`);
  }

  protected async effectsOf(attempts: readonly number[], client: Client): Promise<number[]> {
    const values = await Promise.all(attempts.map((key) => client.command(['GET', `${key}`])));
    return values.map((value) => ('bytes' in value ? Number(Buffer.from(value.bytes)) : 0));
  }

  close(): Promise<void> {
    return killGroup(this.program);
  }
}

/** A job that hasn't run after this time may be lost, so another one is added. */
const JOB_EVERY_MS = 3000;

/**
 * A job queue: its worker, with a long-lived producer or a new one. Jobs are only added on demand, so the
 * worker is idle when a fault begins: RQ exits if it loses its connection during a job, also with Redis.
 */
export class Queue extends User {
  readonly parts: readonly Part[] = ['old', 'new'];
  private readonly name: QueueName;
  private readonly cwd: string;
  protected readonly program: Program;
  private readonly producers = new Map<Part, Program>();
  private readonly jobs = new Map<number, Part>();
  /** When each producer has acknowledged its last job; Infinity while it is adding one. */
  private readonly addedAtMs = new Map<Part, number>();

  constructor(name: QueueName, cwd: string) {
    super();
    this.name = name;
    this.cwd = cwd;
    this.program = startInGroup(QUEUES[name].worker, cwd);
  }

  /** The jobs that have run. RQ also logs the call of a job, with the same words in brackets. */
  private get ran(): readonly number[] {
    return [...this.program.output.matchAll(/mail to (\d+)$/gm)].map(([, job]) => Number(job));
  }

  work(isAsked: (part: Part) => boolean): void {
    for (const job of this.ran) if (this.jobs.has(job)) this.succeeded(this.jobs.get(job)!, job);
    for (const part of this.parts) {
      if (!isAsked(part) && this.addedAtMs.get(part) !== Infinity) this.addedAtMs.delete(part);
      const isDue = performance.now() >= (this.addedAtMs.get(part) ?? -Infinity) + JOB_EVERY_MS;
      if (isAsked(part) && isDue) this.add(part);
    }
  }

  override async isIdle(cluster: Cluster): Promise<boolean> {
    if (this.name !== 'RQ' || this.hasExited) return true;
    return ![...this.addedAtMs.values()].includes(Infinity) && (await isRqIdle(cluster));
  }

  private add(part: Part): void {
    const job = this.begin(part);
    const producer = this.producers.get(part) ?? this.startProducer(part);
    this.jobs.set(job, part);
    this.addedAtMs.set(part, Infinity);
    producer.process.stdin!.write(`${job}\n`);
  }

  private startProducer(part: Part): Program {
    const producer = startInGroup(QUEUES[this.name].producer, this.cwd);
    const isCurrent = () => this.producers.get(part) === producer;
    this.producers.set(part, producer);
    eachLine(producer, ([word, job]) => {
      if (word !== 'done') return;
      this.ended(Number(job), 'acknowledged');
      this.addedAtMs.set(part, performance.now());
      if (part === 'old') return;
      this.producers.delete(part);
      void killGroup(producer);
    });
    // A producer retries after a lost connection, and ends at any other error.
    void producer.closed.then(() => {
      if (!isCurrent()) return;
      const lines = producer.stderr.trim().split('\n');
      const ofRuby = lines.find((line) => /\(Redis::\w+\)$/.test(line))?.split("': ")[1];
      this.failed(part, ofRuby ?? lines.at(-1)!);
      this.producers.delete(part);
      this.addedAtMs.set(part, performance.now());
    });
    return producer;
  }

  protected async effectsOf(attempts: readonly number[]): Promise<number[]> {
    const { ran } = this;
    return attempts.map((attempt) => ran.filter((job) => job === attempt).length);
  }

  async close(): Promise<void> {
    await Promise.all([this.program, ...this.producers.values()].map(killGroup));
  }
}
