import { byteString } from '../base/bytes/bytes.ts';
import type { Reply } from '../base/replies/reply.ts';
import { AwaitedKeys, fullName } from './changes/awaited-keys.ts';
import { ChangeRecorder } from './changes/change-recorder.ts';
import { EXPIRED } from './changes/history.ts';
import type { KeyChange } from './changes/key-change.ts';
import type { EventNames } from './changes/key-events.ts';
import { Publications } from './changes/publications.ts';
import { Lookups } from './lookups.ts';
import type { Savepoint } from './savepoint.ts';
import { ScriptErrors } from './script-errors.ts';

/** Follows the commands that run, also those within a script or a transaction. */
export interface CommandListener {
  began(database: number, command: object): void;
  ended(command: object, reply: Reply): void;
}

/** What this node notes about the entries that it applies. It differs between nodes, so no result of a
 *  command may depend on it. */
export class Observers {
  readonly publications = new Publications();
  readonly awaitedKeys = new AwaitedKeys();
  readonly lookups = new Lookups();
  readonly scriptErrors = new ScriptErrors();
  private commandListener: CommandListener | null = null;
  /** Only a replay in the command line has one. */
  private recorder: ChangeRecorder | null = null;
  private expired = 0;

  /** How many keys have expired and were removed since the start. */
  get expiredKeys(): number {
    return this.expired;
  }

  /** Gets each command that this node answers, except a plain SET. Null unless the load is measured. */
  get onCommand(): CommandListener | null {
    return this.commandListener;
  }

  reportCommandsTo(listener: CommandListener | null): void {
    this.commandListener = listener;
  }

  recordChanges(): ChangeRecorder {
    this.recorder ??= new ChangeRecorder();
    return this.recorder;
  }

  notice(change: KeyChange, database: number, events: EventNames): void {
    const { awaitedKeys } = this;
    const { code, keyBytes, keyFrom, keyTo } = change;
    if (code === EXPIRED) this.expired++;
    this.recorder?.add(code, database, change.key, change.value, events);
    if (awaitedKeys.count === 0) return;
    if (change.isFlush) awaitedKeys.allChanged();
    else awaitedKeys.changed(fullName(database, byteString(keyBytes, keyFrom, keyTo)));
  }

  /** Awaited keys stay marked after a rollback, which only makes the node look at them again. */
  savepoint(): Savepoint {
    const { expired, publications } = this;
    const { count } = publications;
    const recorded = this.recorder?.savepoint();
    return {
      rollBack: () => {
        this.expired = expired;
        publications.truncate(count);
        recorded?.rollBack();
      },
    };
  }
}
