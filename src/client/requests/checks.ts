import { byteString, EMPTY_BYTES } from '../../base/bytes/bytes.ts';
import { READ_LEVELS, type ReadLevel } from '../../protocol/read-level.ts';
import { type Address, formatAddress, parseAddress } from '../address.ts';
import { UsageError } from '../errors.ts';
import { shown } from '../shown.ts';
import type { CancelSignal } from '../transport.ts';
import type { Argument } from './argument.ts';
import { connectionBoundRefusal } from './known-commands.ts';

/**
 * The commands that would set up or end a connection. The client has one for each node, shares it
 * among all commands, and replaces it when necessary.
 */
const CONNECTION: ReadonlySet<string> = new Set(['hello', 'quit', 'reset']);
/** The subcommands of CLIENT that don't change the connection. */
const CLIENT_LOOKS: ReadonlySet<string> = new Set([
  'getname',
  'help',
  'id',
  'info',
  'kill',
  'list',
]);

/** Checks the option `reads`. @throws UsageError if it isn't a read level */
export function checkedLevel(level: unknown): ReadLevel | undefined {
  if (level === undefined || READ_LEVELS.includes(level as ReadLevel))
    return level as ReadLevel | undefined;
  throw new UsageError(`reads must be one of ${READ_LEVELS.join(', ')}, not ${String(level)}`);
}

/** Checks the option `deadlineMs`. @throws UsageError */
export function checkedDeadline(ms: unknown): number {
  if (typeof ms !== 'number') throw new UsageError(`deadlineMs must be a number, not ${shown(ms)}`);
  if (ms > 0) return ms;
  throw new UsageError(`the deadline must be positive, not ${ms} ms`);
}

/** Checks the option `signal`. Null means that there is none, as for `fetch`. @throws UsageError */
export function checkedSignal(signal: unknown): CancelSignal | undefined {
  if (signal === undefined || signal === null) return undefined;
  const { addEventListener, removeEventListener } = signal as Partial<CancelSignal>;
  if (typeof addEventListener === 'function' && typeof removeEventListener === 'function') {
    return signal as CancelSignal;
  }
  throw new UsageError(
    `signal must be an AbortSignal such as controller.signal, not ${shown(signal)}`,
  );
}

/**
 * The name of a command, in lower case.
 * @throws UsageError if it has none, or would change a connection that all commands share
 */
export function nameOf(args: readonly Argument[]): string {
  const name = typeof args[0] === 'string' ? args[0].toLowerCase() : '';
  if (name === '')
    throw new UsageError("the first argument must be the command's name, as a string");
  const second = typeof args[1] === 'string' ? args[1] : byteString(args[1] ?? EMPTY_BYTES);
  const isSetting = name === 'client' && args.length > 1 && !CLIENT_LOOKS.has(second.toLowerCase());
  const isLevel = name === 'reads' && args.length === 2;
  if (!CONNECTION.has(name) && !isSetting && !isLevel) return name;
  const words = isSetting || isLevel ? `${name} ${second}` : name;
  throw new UsageError(`${words.toUpperCase()} would change a connection that all commands share`);
}

const OTHER_DATABASE =
  'ERR SELECT is not allowed on a shared connection: use the option `database`';

/** The error reply to a command that is never sent, because it would change a shared connection;
 *  null if there is none. */
export function sharedConnectionRefusal(
  name: string,
  args: readonly Argument[],
  database: number,
): string | null {
  if (name === 'select') {
    const wanted = typeof args[1] === 'string' ? args[1] : byteString(args[1] ?? EMPTY_BYTES);
    return args.length === 2 && wanted !== `${database}` ? OTHER_DATABASE : null;
  }
  return connectionBoundRefusal(name, args.length - 1);
}

/** Parses the address of a node. @throws UsageError if it isn't `host:port` */
export function addressOf(node: string | Address): Address {
  const address = parseAddress(typeof node === 'string' ? node : formatAddress(node));
  if (address !== null) return address;
  // After an @ comes a peer port, or before it a login.
  const shown = typeof node === 'string' ? node.replace(/^.*@(?!\d+$)/s, '(hidden)@') : node;
  throw new UsageError(`not a node's host:port: ${JSON.stringify(shown)}`);
}
