import { byteString } from '../base/bytes/bytes.ts';
import { denialIn, denying } from '../base/replies/denial.ts';
import { type ErrorReply, error, type Reply } from '../base/replies/reply.ts';
import { isWrongArity, notAnInteger, syntaxError } from '../kv/commands/errors.ts';

/**
 * Errors of requests, connections and the cluster. The first word of a text is its code, which never
 * changes; the rest is for people. Errors of single commands are in kv/commands/.
 */
export {
  databaseOutOfRange,
  isNotSupportedYet,
  isWrongArity,
  noSuchKey,
  notAnInteger,
  offsetOutOfRange,
  syntaxError,
  tooLong,
  tooManyArguments,
  tooManyKeys,
  undoneBy,
  wrongArity,
} from '../kv/commands/errors.ts';
export type { ErrorReply };

/** The first word of an error's text. */
export function errorCode(text: string): string {
  const end = text.indexOf(' ');
  return end < 0 ? text : text.slice(0, end);
}

/** The end of the text of each error that promises that the command had no effect. */
export const NOTHING_APPLIED = '; nothing was applied';
const MAY_BE_APPLIED = '; it may or may not be applied, now or later';

/** The refusal of a retry without its promise, which doesn't hold for an earlier try. */
export const withoutPromise = (text: string): string =>
  text.replace(/[;:] nothing was applied( again)?/g, '');

/** The text of an error without its code and without `NOTHING_APPLIED`, for use in another sentence. */
export function reasonIn(text: string): string {
  const reason = text.replace(/^[A-Z]+ /, '');
  const end = [NOTHING_APPLIED, MAY_BE_APPLIED].find((promise) => reason.endsWith(promise)) ?? '';
  return reason.slice(0, reason.length - end.length);
}

/** The leader's address, as `host:port`, in a REDIRECT or MOVED error. */
export const leaderIn = (text: string): string => text.slice(text.lastIndexOf(' ') + 1);

/** Codes that promise that the command was not applied, and never will be. */
export const NOT_APPLIED_CODES: ReadonlySet<string> = new Set([
  'REDIRECT',
  'MOVED',
  'CLUSTERDOWN',
  'TRYAGAIN',
  'NOTAPPLIED',
]);

// The errors with which a node closes a new connection.

export const TOO_MANY_CLIENTS = 'ERR max number of clients reached';
/** The answer to a client without TLS, in plain text. */
export const TLS_NEEDED = 'ERR this port only accepts connections with TLS';
/** The answer to a TLS client without an accepted certificate. */
export const CERTIFICATE_NEEDED =
  'ERR this node only accepts clients with a certificate from its authority';

/** The answer to a client at the port for members. */
export const MEMBERS_ONLY = 'ERR this port is for members of the cluster: use the port for clients';

// The errors that tell the outcome of a command. REDIRECT, MOVED, CLUSTERDOWN and TRYAGAIN mean that this
// node didn't append it.

/** The error that sends a client to the leader, for typed commands and for clients that sent `CLIENT CAPA
 *  redirect`. */
export const redirect = (host: string, port: number): ErrorReply =>
  error(`REDIRECT ${host}:${port}`);

/** The error that sends a client to the leader, in Redis Cluster's form, for clients that don't
 *  understand REDIRECT. */
export const moved = (slot: number, host: string, port: number): ErrorReply =>
  error(`MOVED ${slot} ${host}:${port}`);

/**
 * The error for when no leader can commit.
 * @param reason as in "no leader was elected within 1000 ms"
 */
export const clusterDown = (reason: string): ErrorReply =>
  error(`CLUSTERDOWN ${reason}${NOTHING_APPLIED}`);

/**
 * The error for a temporary refusal, such as overload.
 * @param reason as in "too many requests wait for their commit"
 */
export const tryAgain = (reason: string): ErrorReply =>
  error(`TRYAGAIN ${reason}${NOTHING_APPLIED}`);

/** The entry was replaced by another leader's, so it can never be applied. */
export const notApplied = (): ErrorReply =>
  error(`NOTAPPLIED another leader took over before this was committed${NOTHING_APPLIED}`);

/**
 * The entry was appended, and its outcome isn't known yet.
 * @param reason as in "not committed within 2000 ms"
 */
export const unknownOutcome = (reason: string): ErrorReply =>
  error(`UNKNOWN ${reason}${MAY_BE_APPLIED}`);

/** Stands for a long reply that the connection of a forwarding follower had no room for. Released builds
 *  send the same text. */
export const droppedReply: ErrorReply = unknownOutcome(
  'too many long replies were on their way to another node',
);

export const isDroppedReply = (reply: Reply): boolean =>
  reply.kind === 'error' && reply.isResult !== true && reply.text === droppedReply.text;

// Errors of connections and nodes.

export const unsupportedProtocol: ErrorReply = error('NOPROTO unsupported protocol version');

export const noPassword: ErrorReply = error(
  'ERR AUTH <password> called without any password configured for the default user. ' +
    'Are you sure your configuration is correct?',
);
export const wrongPassword: ErrorReply = error(
  'WRONGPASS invalid username-password pair or user is disabled.',
);
export const notLoggedIn: ErrorReply = error('NOAUTH Authentication required.');
export const helloNeedsLogin: ErrorReply = error(
  'NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO AUTH ' +
    '<user> <pass> option can be used to authenticate the client and select the RESP protocol ' +
    'version at the same time',
);
export const badClientName: ErrorReply = error(
  'ERR Client names cannot contain spaces, newlines or special characters.',
);
/**
 * The error for an invalid text in CLIENT SETINFO.
 * @param option "lib-name" or "lib-ver"
 */
export const badLibraryText = (option: string): ErrorReply =>
  error(`ERR ${option} cannot contain spaces, newlines or special characters.`);
export const unrecognizedOption = (option: Uint8Array): ErrorReply =>
  error(`ERR Unrecognized option '${printable(option, NAME_SHOWN_MAX)}'`);
export const helloOption = (option: Uint8Array): ErrorReply =>
  error(`ERR Syntax error in HELLO option '${printable(option, NAME_SHOWN_MAX)}'`);
export const notAProtocol: ErrorReply = error(
  'ERR Protocol version is not an integer or out of range',
);
export const otherDatabase: ErrorReply = error('ERR SELECT is not allowed in cluster mode');
/** Replaces `otherDatabase` for clients of Sentinels, which don't know that they use a cluster. */
export const onlyDatabase: ErrorReply = error(
  'ERR DB index is out of range: DKVS has only database 0',
);
export const noSuchClient: ErrorReply = error('ERR No such client');
export const badClientId: ErrorReply = error('ERR Invalid client ID');
export const tooSmallClientId: ErrorReply = error('ERR client-id should be greater than 0');
export const notAMaxAge: ErrorReply = error('ERR maxage is not an integer or out of range');
export const tooSmallMaxAge: ErrorReply = error('ERR maxage should be greater than 0');
export const unknownClientType = (type: Uint8Array): ErrorReply =>
  error(`ERR Unknown client type '${printable(type, NAME_SHOWN_MAX)}'`);
export const noSuchUser = (user: Uint8Array): ErrorReply =>
  error(`ERR No such user '${printable(user, NAME_SHOWN_MAX)}'`);
export const invalidSlot: ErrorReply = error('ERR Invalid slot');
export const invalidCommand: ErrorReply = error('ERR Invalid command specified');
export const invalidArguments: ErrorReply = error(
  'ERR Invalid number of arguments specified for command',
);
export const noKeyArguments: ErrorReply = error('ERR The command has no key arguments');
export const notATimeout: ErrorReply = error('ERR timeout is not an integer or out of range');
export const negativeTimeout: ErrorReply = error('ERR timeout is negative');
export const waitOnReplica: ErrorReply = error(
  'ERR WAIT cannot be used with replica instances. Please also note that since Redis 4.0 if a ' +
    'replica is configured to be writable (which is not the default) writes to replicas are just ' +
    'local and are not propagated.',
);
/** A WAIT ended because this node stopped leading. */
export const unblocked: ErrorReply = error(
  'UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)',
);

/** A client was unblocked by another one. */
export const unblockedByClient: ErrorReply = error('UNBLOCKED client unblocked via CLIENT UNBLOCK');
export const badUnblockReason: ErrorReply = error(
  'ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR',
);

/** CHANGES can't continue without a gap. @param begin the first revision whose changes are kept */
export const tooOldRevision = (begin: number): ErrorReply =>
  error(
    `TOOOLD changes before revision ${begin} are no longer kept: ` +
      `read the keys again and continue FROM ${begin}`,
  );
/** CHANGES would skip keys. @param at the revision at which the user's permissions have changed */
export const permissionsChangedAt = (at: number): ErrorReply =>
  error(
    `TOOOLD the keys that this user may read have changed at revision ${at}: ` +
      `read the keys again and continue FROM ${at + 1}`,
  );
export const isAboutPermissions = (tooOld: string): boolean =>
  tooOld.includes('TOOOLD the keys that this user may read');
/** The revision from which a TOOOLD error says to continue. */
export const revisionToContinueFrom = (tooOld: string): number =>
  Number(/ FROM (\d+)$/.exec(tooOld)?.[1]);
export const notARevision: ErrorReply = error(
  'ERR revision is not NOW, or not an integer or out of range',
);
export const notACount: ErrorReply = error('ERR COUNT must be an integer above 0');

/** The backup can't continue, so the client has to start again. @param why as in "it was not read for
 *  a minute" */
export const noBackup = (why: string): ErrorReply =>
  error(`NOBACKUP ${why}: BACKUP BEGIN again, here or at another node`);
export const noEntries = (why: string): ErrorReply => error(`NOBACKUP ${why}: try another node`);
export const badSnapshotId: ErrorReply = error('ERR snapshot-id is not an integer or out of range');
export const badIndex: ErrorReply = error('ERR index is not an integer or out of range');
export const pointElsewhere: ErrorReply = error(
  "ERR this connection's last command was forwarded to another node: ask the leader",
);
/**
 * The error for a backup whose snapshot can't be read.
 * @param detail the operating system's message
 */
export const unreadableBackup = (detail: string): ErrorReply =>
  error(`ERR the snapshot can't be read: ${detail}`);

const NAME_SHOWN_MAX = 128;
const ARGS_SHOWN_MAX = 128;

/** The error for an unknown command. It is exactly Redis's text, with the space at its end and the same
 *  length limits. */
export function unknownCommand(args: readonly Uint8Array[]): ErrorReply {
  let shown = '';
  for (let i = 1; i < args.length && shown.length < ARGS_SHOWN_MAX; i++) {
    shown += `'${printable(args[i]!, ARGS_SHOWN_MAX - shown.length)}' `;
  }
  const name = printable(args[0]!, NAME_SHOWN_MAX);
  return error(`ERR unknown command '${name}', with args beginning with: ${shown}`);
}

/** The error for a Redis command that DKVS leaves out. It begins like Redis's error for an unknown
 *  command, by which clients detect a missing feature. */
export const leftOutCommand = (name: string, reason: string): ErrorReply =>
  error(`ERR unknown command '${name}': ${reason}`);

/**
 * Whether an error says that the node doesn't know a command, as happens with an older build.
 * @param name in capitals; absent: any command
 */
export const isUnknownCommand = (text: string, name = ''): boolean =>
  text.toUpperCase().startsWith(`ERR UNKNOWN COMMAND '${name}`);

const isUnknownSubcommand = (text: string): boolean => text.startsWith('ERR unknown subcommand');

/** Whether an error says that the command was typed wrong. */
export const isUsageError = (text: string): boolean =>
  isUnknownCommand(text) ||
  isUnknownSubcommand(text) ||
  isWrongArity(text) ||
  text.startsWith(syntaxError.text);

/** Removes the arguments from an "unknown command" error, because they may contain a password. */
export const withoutArguments = (unknownCommandText: string): string =>
  unknownCommandText.replace(/, with args beginning with: .*$/s, '');

/**
 * The error for a command that needs a higher feature level.
 * @param steps what gives the cluster this level, as in "upgrade n1" or "start n2"
 */
export const needsFeatureLevel = (
  what: string,
  level: number,
  steps: readonly string[],
): ErrorReply => error(`ERR ${what} needs feature level ${level}: ${steps.join(', ')}`);

/** Whether the cluster can't run the command until it has been upgraded. @param name in capitals */
export const isTooNew = (text: string, name: string): boolean =>
  isUnknownCommand(text, name) || text.startsWith(`ERR ${name} needs feature level`);

/** Whether the cluster is too old for TRANSACTION … ATOMIC. An older build takes the word for a count. */
export const lacksAtomic = (text: string): boolean =>
  isTooNew(text, 'ATOMIC') || text === notAnInteger.text;

/** Whether an error says that a command or option is too new for the node or the cluster. */
export const needsNewerNodes = (text: string): boolean =>
  isUnknownCommand(text) || /^ERR \S+ needs feature level/.test(text);

export const unknownSubcommand = (command: string, subcommand: Uint8Array): ErrorReply =>
  error(
    `ERR unknown subcommand '${printable(subcommand, NAME_SHOWN_MAX)}'. ` +
      `Try ${command.toUpperCase()} HELP.`,
  );

/** The error that Redis gives for some subcommands if they have too many arguments. */
export const subcommandUsage = ([command, subcommand]: readonly Uint8Array[]): ErrorReply =>
  error(
    `ERR unknown subcommand or wrong number of arguments for '${byteString(subcommand!)}'. ` +
      `Try ${byteString(command!).toUpperCase()} HELP.`,
  );

/** The error for a subcommand that Redis has and DKVS doesn't. */
export const unsupportedSubcommand = (
  command: string,
  subcommand: Uint8Array,
  reason = '',
): ErrorReply =>
  error(
    `ERR ${command.toUpperCase()} ${byteString(subcommand).toUpperCase()} is not supported by DKVS` +
      (reason && `: ${reason}`),
  );

/** How each error of `notRun` begins. */
export const NOT_RUN = 'ERR not run, because';
/**
 * The error for a command that isn't run because an earlier one was rejected.
 * @param mode the earlier command, as in "MULTI"
 * @param remedy what to do next
 */
export const notRun = (mode: string, remedy: string): ErrorReply =>
  error(`${NOT_RUN} the ${mode} before it was rejected: ${remedy}`);
export const transactionAborted: ErrorReply = error(
  'EXECABORT Transaction discarded because of previous errors.',
);
/**
 * The error for a transaction whose EXEC was itself refused.
 * @param why the error of EXEC
 */
export const transactionRefused = (why: ErrorReply): ErrorReply =>
  denying(
    error(`EXECABORT Transaction discarded because of: ${why.text.replace(/^ERR /, '')}`),
    denialIn(why),
  );
/** The codes for a lack of memory or disk space. EXEC reports them by `transactionRefused`. */
export const NO_ROOM_CODES: ReadonlySet<string> = new Set(['OOM', 'MISCONF']);
/** CLIENT TRACKING is accepted only with OPTIN: then a client asks before it caches a key, and DKVS can
 *  refuse. */
export const trackingNeedsOptIn: ErrorReply = error(
  'ERR CLIENT TRACKING ON is supported only with OPTIN: DKVS sends no invalidation messages',
);

export const tooLongLine = (bytesMax: number): ErrorReply =>
  error(
    `ERR a typed line has at most ${bytesMax} bytes; longer commands need a client such as redis-cli`,
  );

/** The request can't be parsed, so the start of the next one is unknown. */
export interface ProtocolError {
  /** The error to send before closing the connection. Empty: close it without a reply. */
  readonly protocolError: string;
}

/** The texts of protocol errors. The first four are Redis's. Redis ignores a missing CR LF; DKVS closes
 *  the connection. */
export const protocolErrors = {
  multibulkLength: 'ERR Protocol error: invalid multibulk length',
  bulkLength: 'ERR Protocol error: invalid bulk length',
  unbalancedQuotes: 'ERR Protocol error: unbalanced quotes in request',
  expectedBulk: (byte: number): string =>
    `ERR Protocol error: expected '$', got '${printable(Uint8Array.of(byte), 1)}'`,
  bulkEnd: 'ERR Protocol error: expected CR LF after a bulk string',
  /** An HTTP request gets no reply, because a browser may have been tricked into sending commands. */
  otherProtocol: '',
} as const;

/** Bytes as C's "%.*s" prints them, up to the first NUL. Line ends become spaces, because an error
 *  is one line. */
function printable(bytes: Uint8Array, max: number): string {
  const nul = bytes.indexOf(0);
  const end = Math.min(max, nul < 0 ? bytes.length : nul);
  return byteString(bytes, 0, end).replace(/[\r\n]/g, ' ');
}

/** Redis's form of a refusal. The client's library may have sent the command before, so the text speaks
 *  only of this attempt. */
export const asLoading = ({ text }: ErrorReply): ErrorReply =>
  error(text.replace(/^\w+/, 'LOADING').replace(NOTHING_APPLIED, '; this attempt was not applied'));

/** The most input that a client may send while its blocking command waits. */
export const BLOCKED_INPUT_BYTES_MAX = 16 * 1024 * 1024;

export const tooMuchInput: ErrorReply = error(
  `UNBLOCKED more than ${BLOCKED_INPUT_BYTES_MAX} bytes were sent while this command waited: give blocking ` +
    'commands a connection of their own',
);

/** Why a node of a new cluster answers a login with TRYAGAIN. */
export const NO_FIRST_USER = 'the first user of this cluster is being created';
