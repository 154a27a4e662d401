import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import type { PrefixReport } from '../../../src/protocol/prefixes.ts';
import { Survey } from '../../../src/service/prefixes/survey.ts';
import { machineOfLevel } from '../../kv/snapshots.ts';
import { TestMachine } from '../../kv/test-machine.ts';

interface Options {
  readonly rows?: number;
  readonly user?: string;
  /** Called between two counts, with 1 to 4. Without it, only sizes are measured. */
  readonly between?: (pause: number) => void;
  /** Called after every other step. */
  readonly meanwhile?: () => void;
}

/** A state machine with keys, and surveys of it. */
export class Surveyed extends TestMachine {
  constructor() {
    super({}, machineOfLevel(FEATURE_LEVEL));
  }

  /** Sets keys, whose names are byte strings. */
  fill(count: number, nameOf: (i: number) => string, valueBytes = 10, hasTtl = false): this {
    const rest = ['v'.repeat(valueBytes), ...(hasTtl ? ['EX', '9000'] : [])];
    for (let i = 0; i < count; i++) this.runWords(['SET', nameOf(i), ...rest]);
    return this;
  }

  survey({ between, meanwhile, rows = 20, user = 'default' }: Options = {}): PrefixReport {
    const { machine } = this;
    let [nowMs, pauses] = [0, 0];
    const steps = new Survey({
      machine,
      permissions: machine.users.find(user)!.permissions,
      now: () => nowMs,
      programOf: () => ({ user, name: '', host: '', gateway: null, port: 0 }),
      watchWrites() {},
    }).run(between === undefined ? 0 : 4000, rows);
    for (;;) {
      const step = steps.next();
      if (step.done) return step.value;
      if (step.value === undefined) meanwhile?.();
      else {
        nowMs = step.value;
        between!(++pauses);
      }
    }
  }

  /** Each row as its pattern and its number of keys, sorted. */
  patterns(options?: Options): readonly string[] {
    return this.survey(options)
      .rows.map(({ isRest, keys, pattern }) => `${pattern}${isRest ? ' (rest)' : ''} ${keys}`)
      .sort();
  }
}
