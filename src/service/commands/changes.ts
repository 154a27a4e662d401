import { byteString } from '../../base/bytes/bytes.ts';
import { OLDEST_LIVE_LEVEL } from '../../base/log/feature-level.ts';
import { parseInt64 } from '../../base/numbers/int64.ts';
import { isWord } from '../../protocol/commands/word-hash.ts';
import {
  negativeTimeout,
  notACount,
  notARevision,
  notATimeout,
  notLoggedIn,
  syntaxError,
  tooLong,
} from '../../protocol/errors.ts';
import type { ConnectionHandler, RequestingClient } from '../caller/client.ts';
import { ChangeWait } from '../changes/change-wait.ts';
import { catchingUp } from '../requests/refusals.ts';

/** The most changes in one reply. Each takes about a microsecond. */
const COUNT_MAX = 4096;

/** CHANGES prefix FROM <revision | NOW> [COUNT count] [BLOCK ms]: returns the changes of keys with this
 *  prefix. */
export const changes: ConnectionHandler<'changeReaders', RequestingClient> = (
  connection,
  services,
  args,
) => {
  const [, prefix, from, start] = args as [Uint8Array, Uint8Array, Uint8Array, Uint8Array];
  const { limits, machine, view } = services;
  if (!isWord(from, 'from') || args.length % 2 !== 0) return syntaxError;
  if (prefix.length > limits.keyBytesMax) {
    return tooLong('prefix', prefix.length, limits.keyBytesMax);
  }
  let countMax = COUNT_MAX;
  let untilMs = Number.NEGATIVE_INFINITY;
  for (let i = 4; i < args.length; i += 2) {
    const value = parseInt64(byteString(args[i + 1]!));
    if (isWord(args[i]!, 'count')) {
      if (value === null || value <= 0) return notACount;
      countMax = Math.min(Number(value), COUNT_MAX);
    } else if (isWord(args[i]!, 'block')) {
      if (value === null) return notATimeout;
      if (value < 0) return negativeTimeout;
      untilMs = value === 0 ? Number.POSITIVE_INFINITY : services.now() + Number(value);
    } else {
      return syntaxError;
    }
  }
  const isNow = isWord(start, 'now');
  const revision = isNow ? machine.revision + 1 : parseInt64(byteString(start));
  if (typeof revision !== 'number' || !Number.isSafeInteger(revision) || revision < 0) {
    return notARevision;
  }
  if (machine.featureLevel < OLDEST_LIVE_LEVEL || (isNow && view.isLoading)) {
    return catchingUp(view);
  }
  // A member's connection gets here without a login.
  if (connection.identity.account === null) return notLoggedIn;
  // The search starts at revision 1 or later, because no change has revision 0.
  const wait = new ChangeWait(
    connection,
    services.changeReaders,
    machine,
    prefix.slice(),
    Math.max(revision, 1),
  );
  wait.countMax = countMax;
  wait.wakeAtMs = untilMs;
  return wait.proceed(services.now()) ?? wait;
};
