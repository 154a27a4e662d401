import { bulk, inCapitals, type ReplyText, type Store } from './store.ts';

// The reference machine's commands for TTLs and expiry times.

const SECOND_MS = 1000;

/** The deadline that an option of SET or GETEX gives: EX, PX, EXAT or PXAT. */
export function deadlineIn({ nowMs }: Store, option: string, operand: string): number {
  const ms = Number(operand) * (option.startsWith('P') ? 1 : SECOND_MS);
  return Math.min(option.endsWith('AT') ? ms : nowMs + ms, Number.MAX_SAFE_INTEGER);
}

/** Executes TTL, PTTL, EXPIRETIME or PEXPIRETIME. Seconds are rounded to the nearest whole number. */
export function remaining(store: Store, name: string, key: string): ReplyText {
  if (store.get(key) === undefined) return ':-2';
  const deadlineMs = store.deadline(key);
  if (deadlineMs === null) return ':-1';
  const ms = name.endsWith('EXPIRETIME') ? deadlineMs : deadlineMs - store.nowMs;
  return `:${name.startsWith('P') ? ms : Math.floor((ms + SECOND_MS / 2) / SECOND_MS)}`;
}

/** Executes EXPIRE, PEXPIRE, EXPIREAT or PEXPIREAT, with the arguments `key time [NX | XX | GT | LT]`. */
export function expire(
  store: Store,
  name: string,
  key: string,
  operand: string,
  conditions: readonly string[],
): ReplyText {
  if (store.get(key) === undefined) return ':0';
  const unit = name.startsWith('P') ? 'P' : '';
  const deadlineMs = deadlineIn(store, `${unit}X${name.endsWith('AT') ? 'AT' : ''}`, operand);
  const before = store.deadline(key);
  for (const condition of conditions) {
    // For the comparison, a key without a TTL counts as expiring infinitely late.
    const beforeMs = before ?? Number.POSITIVE_INFINITY;
    const holds = {
      NX: before === null,
      XX: before !== null,
      GT: deadlineMs > beforeMs,
      LT: deadlineMs < beforeMs,
    }[inCapitals(condition)];
    if (holds === undefined)
      throw new Error(`the reference machine doesn't implement ${condition}`);
    if (!holds) return ':0';
  }
  changeDeadline(store, key, deadlineMs);
  return ':1';
}

export function persist(store: Store, key: string): ReplyText {
  if (store.deadline(key) === null) return ':0';
  store.setDeadline(key, null);
  return ':1';
}

/** Executes `GETEX key [EX seconds | PX ms | EXAT seconds | PXAT ms | PERSIST]`. */
export function getAndExpire(store: Store, key: string, options: readonly string[]): ReplyText {
  const value = store.get(key);
  const [option, operand] = options;
  if (value === undefined || option === undefined) return bulk(value);
  if (inCapitals(option) === 'PERSIST') persist(store, key);
  else changeDeadline(store, key, deadlineIn(store, inCapitals(option), operand!));
  return bulk(value);
}

/** Changes when a key expires. A time that has passed deletes the key. */
function changeDeadline(store: Store, key: string, deadlineMs: number): void {
  if (deadlineMs <= store.nowMs) store.delete(key);
  else store.setDeadline(key, deadlineMs);
}

/** Sets a key with an expiry time, or with none if that is null. A time in the past deletes the key. */
export function expireAt(
  store: Store,
  key: string,
  value: string,
  deadlineMs: number | null,
): void {
  if (deadlineMs !== null && deadlineMs <= store.nowMs) store.delete(key);
  else store.set(key, value, deadlineMs);
}
