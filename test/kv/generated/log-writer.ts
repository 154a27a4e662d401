import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import type { Limits } from '../../../src/base/limits.ts';
import { type Entry, EntryType, sealEntry, unsealedRecord } from '../../../src/base/log/entry.ts';
import { encodeFeatureLevel, LEVEL_WITH } from '../../../src/base/log/feature-level.ts';
import { index, term } from '../../../src/base/log/ids.ts';
import { arityFits } from '../../../src/kv/commands/command-info.ts';
import { newSessionId } from '../../../src/kv/sessions/session-id.ts';
import type { Build } from './build.ts';
import { START_MS } from './data.ts';
import type { Step } from './scenario.ts';

/** Makes entries of requests, as a leader does. */
export class LogWriter {
  clockMs = START_MS;
  private readonly build: Build;
  private limits: Limits;
  private level: number;
  private readonly sessionId = newSessionId(START_MS, index(1), [1, 2]);
  private sequence = 0;
  private lastIndex = 0;

  constructor(build: Build, limits: Limits, level: number) {
    this.build = build;
    this.limits = limits;
    this.level = level;
  }

  /** The first entry, which sets the feature level. */
  first(): Entry {
    return this.rise(this.level, this.limits);
  }

  /** An entry that raises the feature level. Later requests are parsed with these limits. */
  rise(level: number, limits: Limits): Entry {
    this.level = level;
    this.limits = limits;
    return this.seal(unsealedRecord(encodeFeatureLevel(level)), EntryType.FeatureLevel);
  }

  /** @returns the reason if a node would refuse the request before it looks at the length */
  recordOf({
    request,
    afterMs = 0,
    inSession = false,
    database: wanted = 0,
  }: Step): Uint8Array | string {
    const database = this.level < LEVEL_WITH.databases ? 0 : wanted;
    const { build, level } = this;
    this.clockMs += afterMs;
    const args = request.map(bytesOf);
    const spec = build.replicatedCommand(args);
    if (spec === undefined || !arityFits(spec, args.length)) return 'no such command';
    const command = spec.parse(args, this.limits, database);
    if (command.kind === 'error') return command.text;
    if (build.newestOperation(command).featureLevel > level) return 'a newer command';
    const session = inSession
      ? {
          id: this.sessionId,
          acknowledged: Math.max(this.sequence - 2, 0),
          sequence: ++this.sequence,
        }
      : null;
    const record = build.encodeCommand(command, undefined, level, session, null, {
      database,
      flushable: 0,
      isSelectRefused: false,
    });
    build.stampTime(record, this.clockMs);
    return record;
  }

  seal(record: Uint8Array, type: EntryType = EntryType.Command): Entry {
    return sealEntry(record.slice(), type, term(1), index(++this.lastIndex));
  }
}
