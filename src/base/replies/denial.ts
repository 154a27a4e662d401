import { byteString } from '../bytes/bytes.ts';
import type { ErrorReply } from './reply.ts';

/** What a user was denied, for ACL LOG. The error's text says less, and can't change. */
export interface Denial {
  readonly reason: 'auth' | 'command' | 'key' | 'channel';
  /** Null if a login has named no user. That name may be a password in the wrong place. */
  readonly user: string | null;
  /** The name of the command, the key or the channel. */
  readonly object: string;
}

const OBJECT_BYTES_MAX = 1024;

/** Only this node knows them: they are neither stored nor sent, and a script can't forge one. */
const denials = new WeakMap<ErrorReply, Denial>();

/** A copy of an error, for which `denialIn` returns this denial. */
export function denying(why: ErrorReply, denial: Denial | undefined): ErrorReply {
  if (denial === undefined) return why;
  const copy = { ...why };
  denials.set(copy, denial);
  return copy;
}

export const denialIn = (why: ErrorReply): Denial | undefined => denials.get(why);

/** The start of a key or a channel. */
export const deniedObject = (name: Uint8Array): string =>
  byteString(name.subarray(0, OBJECT_BYTES_MAX));
