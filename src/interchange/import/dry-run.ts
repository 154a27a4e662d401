import { bytesOf } from '../../base/bytes/bytes.ts';
import { defaultLimits, type Limits } from '../../base/limits.ts';
import { EntryType, sealEntry, unsealedRecord } from '../../base/log/entry.ts';
import { encodeFeatureLevel, FEATURE_LEVEL } from '../../base/log/feature-level.ts';
import { index, term } from '../../base/log/ids.ts';
import { OK, type Reply } from '../../base/replies/reply.ts';
import type { Argument } from '../../client/client.ts';
import { ReplyError } from '../../client/errors.ts';
import { encodeCommand, stampTime } from '../../kv/commands/command.ts';
import type { ReplicatedCommand } from '../../kv/commands/definitions.ts';
import { StateMachine } from '../../kv/state-machine.ts';
import { findCommand } from '../../protocol/commands/command-table.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import type { Target } from './importer.ts';
import type { SizeLimits } from './size-limits.ts';

/** The target of a dry run: a state machine in this process. It runs the same commands as a cluster
 *  would, so it refuses the same keys. It deletes each key as soon as the key is complete. */
export class DryRun implements Target {
  private readonly machine = new StateMachine();
  private readonly limits: Limits;

  constructor(limits: SizeLimits) {
    this.limits = { ...defaultLimits, ...limits };
    this.apply(EntryType.FeatureLevel, unsealedRecord(encodeFeatureLevel(FEATURE_LEVEL)));
  }

  async command(words: readonly Argument[]): Promise<RespValue> {
    const reply = this.run(words);
    if (reply.kind === 'error') throw new ReplyError(reply.text);
    return reply.kind === 'simple' || reply.kind === 'integer' ? reply : { kind: 'null' };
  }

  completed(key: Uint8Array): void {
    if (this.machine.dataBytes > 0) this.run(['DEL', key]);
  }

  private run(words: readonly Argument[]): Reply {
    const args = words.map((word) => (word instanceof Uint8Array ? word : bytesOf(String(word))));
    const command = (findCommand(args[0]!) as ReplicatedCommand).parse(args, this.limits);
    if (command.kind === 'error') return command;
    // SET is skipped for speed: a valid one can't fail, and most keys are strings.
    if (words[0] === 'SET') return OK;
    const record = encodeCommand(command, undefined, FEATURE_LEVEL);
    stampTime(record, Date.now());
    return this.apply(EntryType.Command, record);
  }

  private apply(type: EntryType, record: Uint8Array): Reply {
    const { machine } = this;
    return machine.apply(sealEntry(record, type, term(1), index(machine.lastApplied + 1)));
  }
}
