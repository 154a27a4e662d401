import { LOGIN_ADVICE } from '../base/redis-logins.ts';
import { type Edition, NEWEST_EDITION } from '../lua/edition.ts';
import { RESP_MEASURE, type ReplyMeasure } from './commands/reply-size.ts';
import { COSTS } from './costs.ts';

/*
 * What entries do, as far as that has ever differed between feature levels. An entry must keep its result
 * for ever: logs are replayed, and a cluster may have older builds. So the state machine compares no
 * levels, but asks `state.rules`.
 *
 * To change what an entry does, add a rule with today's value here, and its former value in
 * earlier/levels.ts. Code that only former values need belongs into earlier/ too.
 */
const rules = {
  /** A missing key has the revision of the last removal in its hash slot. */
  removalRevisions: true,
  /** The state has a history of changes, for CHANGES. */
  changeFeed: true,
  /** The ACL categories `connection` and `dangerous` contain the same commands as in Redis. */
  completeAclCategories: true,
  /** ACL SETUSER knows `+select|1`, and says why it refuses a selector. */
  databaseRules: true,
  /** A change of the keys that a user may read takes a revision (access/permission-history.ts). */
  permissionRevisions: true,
  /** A user that is new, or newly has CHANGES or a database, gets no earlier changes. */
  feedsBeginWithPermission: true,
  /** A BITFIELD that only reads needs no permission to write its key. */
  readingBitfields: true,
  /** A session records whether a stored error came from the command itself or from the cluster. */
  markedResults: true,
  /** The session of a follower drops long replies, instead of refusing writes. */
  followerSessionIds: true,
  /** An ordered session refuses a command whose predecessor is missing. */
  orderedSessions: true,
  /** A command of an ordered session waits for room, instead of losing its reply. */
  orderedReplyRoom: true,
  /** An ordered session stores replies of any length. */
  longOrderedReplies: true,
  /** Every command that creates or replaces a key publishes a key event for that, and HSETEX publishes
   *  one when it deletes a field. */
  completeKeyEvents: true,
  /** Scripts and transactions know the commands and options for other databases. */
  databases: true,

  // Single commands.

  /** SCAN returns more keys than COUNT while that is cheap. */
  fullScanPages: true,
  /** SCAN uses the order of the keys: with SORTED, and for a prefix that few keys have. */
  indexedScans: true,
  /** SCAN and KEYS do no work on the names of keys that the user may not read (keys/visible-keys.ts). */
  skipsHiddenKeys: true,
  /** The expiry time 0 deletes a field, instead of making it permanent. */
  fieldExpiryAtZero: true,
  /** Bits beyond the longest value read as 0, and the error for writing them names the limit. */
  farBits: true,
  /** With too many arguments, BITCOUNT and BITPOS report a syntax error before an invalid position. */
  bitArgumentsCountedFirst: true,
  /** XREADGROUP accepts the option CLAIM. */
  claimingReads: true,
  /** SORT with DESC and a BY pattern without an asterisk reverses a list. */
  reversesUnsortedLists: true,
  /** Such a pattern prevents sorting even if another BY follows it. */
  anyConstantBy: true,
  /** A distance is multiplied by 10,000 before it is rounded, as in Redis. That can change a digit. */
  roundsScaledDistances: true,
  /** What CONFIG SET says about Redis's settings for logins. A script can see it through TRANSACTION. */
  loginAdvice: LOGIN_ADVICE as ReadonlyMap<string, string>,
  /** SPOP returns all members that it was asked for, or fails, instead of ending a long reply early. */
  wholeSetPops: true,
  /** How the error about too many elements ends. */
  elementsAdvice: ' for a command on the elements of one key: send them in several commands',

  // Memory and work.

  /** Above `maxmemory`, a command is refused only if it really adds data. */
  exactMaxmemory: true,
  /** Above `maxmemory`, an entry that takes an element from a collection may add a few bytes. */
  maxmemoryMargin: true,
  /** SET has the option LEASE, which may use a part of that margin. */
  leaseWrites: true,
  /** When the nodes' memory is full, a script adds data only within its part of the margin. */
  boundedScripts: true,
  /** When the nodes' memory is full, consumer groups, names of keys, loaded scripts and users grow only a
   *  little (commands/streams/group-growth.ts). */
  boundedGrowth: true,
  /** The error for the nodes' full memory doesn't name `maxmemory`. */
  fullMemoryError: true,
  /** Commands cost their measured work, and the work of an entry is limited (work.ts). */
  measuredWork: true,
  costs: COSTS,
  /** The work of EXPIRE and PERSIST doesn't depend on the length of a string. */
  expiriesInPlace: true,
  /** An edit of a long string, or a condition on it, costs only the bytes that it changes or compares:
   *  in counted work, the history (changes/loans.ts) and the state's hash (memory/word-sum.ts). */
  editsCostTheirSize: true,
  /** The most bytes that BITOP combines, besides the limit on work. */
  combinedBytesMax: Number.POSITIVE_INFINITY,
  /** XREADGROUP stores its streams after it has read all of them, so that limits apply to all. */
  groupReadsStoreLast: true,
  /** XAUTOCLAIM and XREADGROUP change all entries that they deliver again together. */
  batchedRedelivery: true,

  // Replies.

  /** How the items of a list count against `replyBytesMax`. */
  replyMeasure: RESP_MEASURE as ReplyMeasure,
  /** `replyBytesMax` applies to every reply, also to that of a transaction. */
  limitOnAllReplies: true,
  /** No command has a lower limit of its own (earlier/replies.ts). */
  oneReplyBudget: true,

  // Transactions.

  /** A transaction that reaches a limit is undone as a whole (commands/run-transaction.ts). */
  wholeTransactions: true,
  /** That includes a limit for which the TRANSACTION of one of its scripts is refused. */
  nestedLimits: true,
  /** An undo covers all parts of the state, and copies no values (savepoint.ts). */
  fullSavepoints: true,
  /** A key that an entry deletes and creates again keeps its place in scans (memory/cell-undo.ts). */
  stableSerials: true,
  /** The most keys that a transaction may watch, if a command may have as many. */
  guardsMax: 16_384,
  /** A transaction may have this many times as many commands as it may watch keys. */
  commandsPerGuard: 16,
  /** The most commands of a transaction, however many keys it may watch. */
  commandsMax: 32_768,
  /** All parts of a transaction's replies count against its limit, not only texts in arrays. */
  transactionReplySizes: true,
  /** A script within a transaction within a script can be undone. */
  nestedUndo: true,
  /** Deleting a missing key records nothing for an undo. */
  undoWithoutMissingKeys: true,

  // Scripts.

  luaEdition: NEWEST_EDITION as Edition,
  /** Chains of operators within each other count towards a script's limits on depth. */
  limitOnScriptFrames: true,
  /** The work of a script's commands counts once against its entry, and not again as steps. */
  scriptsPayOnce: true,
  /** TIME counts microseconds, and never returns the same time twice. */
  risingScriptTime: true,
  /** The cache evicts the least recently used script, instead of the oldest. */
  scriptCacheByUse: true,
  /** The setting `script-steps-max` can change the step limit. */
  scriptStepsSetting: true,
  /** A command that is longer than a client could send is refused before it is parsed. */
  limitOnScriptCommands: true,
};

export type Rules = Readonly<typeof rules>;

/** The rules at the feature level of this build. */
export const NEWEST_RULES: Rules = rules;
