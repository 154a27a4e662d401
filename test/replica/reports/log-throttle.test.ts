import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { LogLine } from '../../../src/platform/log.ts';
import { LogThrottle } from '../../../src/replica/reports/log-throttle.ts';
import { SimClock } from '../../../src/sim/platform/clock.ts';
import { SimProcess } from '../../../src/sim/platform/process.ts';
import { Scheduler } from '../../../src/sim/platform/scheduler.ts';

const SECOND = 1000;
const HOUR = 3600 * SECOND;

class Printer {
  readonly scheduler = new Scheduler(1);
  readonly lines: LogLine[] = [];
  private readonly throttle = new LogThrottle(
    (line) => this.lines.push(line),
    new SimClock(this.scheduler, new SimProcess(this.scheduler)),
  );

  say(state: string, afterMs: number = 0, about: string = 'n2'): void {
    const change = { about, state, afterMs };
    this.throttle.log({ level: 'info', event: 'test', message: state, fields: {}, change });
  }

  run(ms: number): void {
    this.scheduler.run(this.scheduler.nowMs + ms);
  }

  /** The messages since the last call. */
  take(): string[] {
    return this.lines.splice(0).map(({ message }) => message);
  }
}

describe('repeated lines of the log', () => {
  it('are printed at once when they change, and again after a quiet hour', () => {
    const printer = new Printer();
    for (const state of ['lost', 'connected']) printer.say(state);
    printer.say('lost', 0, 'n3');
    assert.deepEqual(printer.take(), ['lost', 'connected', 'lost']);
    printer.run(HOUR);
    for (const state of ['connected', 'lost', 'connected']) printer.say(state);
    assert.deepEqual(printer.take(), ['connected', 'lost']);
  });

  it('are printed at growing intervals, with a count, while nothing changes', () => {
    const printer = new Printer();
    const perHour: number[] = [];
    for (let hour = 0; hour < 5; hour++) {
      for (let i = 0; i < 3600; i++) {
        printer.say('refused');
        printer.run(SECOND);
      }
      perHour.push(printer.lines.length);
    }
    assert.deepEqual(printer.take().slice(0, 3), [
      'refused',
      'refused (10 times in 10 s)',
      'refused (20 times in 20 s)',
    ]);
    assert.ok(perHour[0]! < 12, `${perHour}`);
    assert.ok(perHour[4]! - perHour[3]! <= 1, `${perHour}`);
  });

  it('end with the current state, however often it has changed', () => {
    const printer = new Printer();
    for (let i = 0; i < 600; i++) {
      printer.say(i % 2 === 0 ? 'lost' : 'connected');
      printer.run(SECOND);
    }
    printer.say('lost');
    printer.run(60 * SECOND);
    const lines = printer.take();
    assert.equal(lines.at(-1)?.split(' ')[0], 'lost');
    assert.ok(lines.length < 50, `${lines.length} lines in ten minutes`);
  });

  it('are limited in number, even if each is different', () => {
    const printer = new Printer();
    for (let i = 0; i < 5000; i++) {
      printer.say(`${i}`);
      printer.run(SECOND / 100);
    }
    assert.ok(printer.take().length <= 8);
    printer.run(60 * SECOND);
    assert.deepEqual(printer.take(), ['4999']);
  });

  it('can be delayed until a state has lasted', () => {
    const printer = new Printer();
    printer.say('missing', 5 * SECOND);
    printer.run(4 * SECOND);
    printer.say('connected');
    printer.run(HOUR);
    assert.deepEqual(printer.take(), ['connected']);
    printer.say('missing', 5 * SECOND);
    printer.run(4 * SECOND);
    printer.say('missing', 5 * SECOND);
    assert.deepEqual(printer.take(), []);
    printer.run(SECOND);
    assert.deepEqual(printer.take(), ['missing']);
  });
});
