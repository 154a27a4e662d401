import { present } from '../../base/assert.ts';
import { byteString, bytesEqual } from '../../base/bytes/bytes.ts';
import { lengthOf, OK, QUEUED, type RawReply } from '../cluster/replies.ts';
import { type Command, isPublish } from '../commands/command.ts';

/** The channel of a PUBLISH or SPUBLISH. */
export interface Channel {
  readonly name: string;
  readonly isSharded: boolean;
}

export const channelOf = ({ args, name }: Command): Channel => ({
  name: byteString(present(args[1], 'a channel')),
  isSharded: name === 'spublish',
});

/** Follows the replies to one client, to know which elements of EXEC's reply belong to PUBLISH. */
export class QueuedMessages {
  /** How many commands the open transaction has queued; null if none is open. */
  private queued: number | null = null;
  /** By the position of the command in the transaction; null if there is none. */
  private channels: Map<number, Channel> | null = null;

  /** Call it with every reply. @returns the channels of the transaction that this command ends, if any */
  follow(command: Command, reply: RawReply): ReadonlyMap<number, Channel> | null {
    const { channels, queued } = this;
    const { kind, name } = command;
    if (kind === 'multi' && bytesEqual(reply, OK)) {
      this.queued = 0;
      this.channels = null;
    } else if (queued === null) return null;
    else if (bytesEqual(reply, QUEUED)) {
      this.queued = queued + 1;
      if (isPublish(name)) this.channels = (channels ?? new Map()).set(queued, channelOf(command));
    } else if (kind === 'exec' || name === 'discard' || name === 'reset') {
      this.queued = null;
      this.channels = null;
      return lengthOf(reply) === queued ? channels : null;
    }
    return null;
  }
}
