import { loopStep } from '../../base/long-loops.ts';
import type { Log } from '../../platform/log.ts';

/*
 * Logs the first refusal for each limit, because some client libraries hide errors from their programs.
 *
 * A limit may refuse a command in the parser, in a transaction or deep in a script, and the reply may
 * come from a session or from the leader. All these ways end where the reply is written, and only its
 * text survives them. So refusals are recognized there, by their texts.
 */

interface Kind {
  /** Matches the part of the error that is logged, which must not contain a client's data. */
  readonly text: RegExp;
  readonly advice: string;
}

const SPLIT = 'Split the command';
const TOO_LONG = /is \d+ bytes; the limit is \d+|has more than \d+ bytes/;

/** How the refusal for each limit is recognized, by the limit's name in docs/reference/limits.md. */
const KINDS: Readonly<Record<string, Kind>> = {
  keyBytesMax: {
    text: /key is \d+ bytes; the limit is \d+/,
    advice: 'Raise --key-bytes-max on all nodes',
  },
  valueBytesMax: {
    text: /value[a-z ]* is \d+ bytes; the limit is \d+(?= \(--value)|string exceeds maximum allowed size/,
    advice: 'Raise --value-bytes-max on all nodes',
  },
  entryBytesMax: {
    text: new RegExp(`(?:argument \\d+|command|message|script|transaction) (?:${TOO_LONG.source})`),
    advice: `${SPLIT}, or raise --value-bytes-max on all nodes to half of its size`,
  },
  commandKeysMax: {
    text: /too many keys: \d+; the limit is \d+/,
    advice: SPLIT,
  },
  argumentsMax: {
    text: /too many arguments: \d+; the limit is \d+(?: for a command on the elements of one key)?/,
    advice: SPLIT,
  },
  transactionCommandsMax: {
    text: /too many commands in the transaction; the limit is \d+/,
    advice: 'Split the transaction',
  },
  stepsMax: {
    text: /the script takes more than \d+ steps/,
    advice: 'Raise the limit with CONFIG SET script-steps-max',
  },
  memoryBytesMax: {
    text: /the script (?:uses|allocates) more than \d+ bytes/,
    advice: 'Handle less data in one script',
  },
  allowance: {
    text: /the (?:command|script) needs more than the \d+ bytes of memory that the nodes have free/,
    advice: `${SPLIT}, or give the nodes more memory`,
  },
  entryWorkMax: {
    text: /this would keep all nodes busy for too long/,
    advice: SPLIT,
  },
  replyBytesMax: {
    text: /the (?:reply would be|values together are) longer than \d+ bytes/,
    advice: 'Request fewer elements at once',
  },
  databases: {
    text: /SELECT is not allowed in cluster mode|DKVS has only database 0/,
    advice:
      'A client that ignores this uses database 0. CONFIG SET databases 16 ' +
      'adds the others; see docs/building/databases.md for moving keys',
  },
  databaseIndex: {
    text: /DB index is out of range(?!:)/,
    advice: 'Use a number below that of CONFIG GET databases',
  },
  selectPermission: {
    text: /no permissions to run the 'select' command/,
    advice: 'Give the user +select with ACL SETUSER, or use database 0',
  },
  allowFlushall: {
    text: /FLUSHALL and FLUSHDB are not allowed/,
    advice: 'Start all nodes with --allow-flushall, or with --allow-flushdb for single databases',
  },
  allowFlushdb: {
    text: /FLUSHDB is not allowed in database \d+/,
    advice: 'Add that number to --allow-flushdb on all nodes',
  },
  maxmemory: {
    text: /command not allowed when used memory > (?:'maxmemory'|the memory limit of a node)/,
    advice:
      'Delete keys, or raise the limit: CONFIG SET maxmemory if that is set, otherwise the memory of the nodes',
  },
};

export class LimitNotices {
  private readonly log: Log;
  /** The limits that weren't logged since the start of the node. */
  private readonly unseen = new Map(Object.entries(KINDS));

  constructor(log: Log) {
    this.log = log;
  }

  /** Logs an error if it is the first refusal for a limit. @param start the start of its text */
  note(start: string): void {
    for (const [limit, kind] of this.unseen) {
      loopStep();
      const found = kind.text.exec(start)?.[0];
      if (found === undefined) continue;
      this.unseen.delete(limit);
      const message =
        `Refused a command: ${found}. ${kind.advice}. ` +
        'Further refusals for this limit are not logged';
      this.log({ level: 'warn', event: 'limit-reached', message, fields: { limit } });
    }
  }
}
