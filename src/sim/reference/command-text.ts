import { byteString, bytesOf, concatBytes, hex } from '../../base/bytes/bytes.ts';
import { utf8Decode } from '../../base/bytes/utf8.ts';
import { formatDouble } from '../../base/numbers/double.ts';
import { unpack } from '../../base/replies/packed-reply.ts';
import { array, type Reply } from '../../base/replies/reply.ts';
import { type Command, type CommandSession, decodeCommand } from '../../kv/commands/command.ts';
import { type CommandField, fieldsOf } from '../../kv/commands/definitions.ts';
import type { Expiry, SetCondition } from '../../kv/commands/encoding.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { inCapitals, type ReplyText } from './store.ts';
import { joinTransaction, splitTransaction } from './transactions.ts';

/** Like `wordsOf`, but with the ONCE prefix if the command belongs to a session. */
export function wordsWithSession(command: Command, session: CommandSession | null): string[] {
  const words = wordsOf(command);
  if (session === null) return words;
  const { id, sequence, acknowledged } = session;
  return ['ONCE', hex(id), String(sequence), 'ACK', String(acknowledged), ...words];
}

/**
 * A log entry's command in the words of a client. Shorthands such as INCR and DECR have one common
 * form in the log, and so do the words.
 */
export function wordsOf(command: Command): string[] {
  switch (command.kind) {
    case 'set':
      return ['SET', byteString(command.key), byteString(command.value), ...options(command)];
    case 'incrby':
      return ['INCRBY', byteString(command.key), String(command.delta)];
    case 'setrange':
      return ['SETRANGE', textOf(command.key), `${command.offset}`, textOf(command.value)];
    case 'getrange':
      return ['GETRANGE', textOf(command.key), `${command.start}`, `${command.end}`];
    case 'append':
      return ['APPEND', byteString(command.key), byteString(command.value)];
    case 'scan': {
      const { cursor, count, pattern, type } = command;
      const match = textOf(pattern) === '*' ? [] : ['MATCH', textOf(pattern)];
      const ofType = textOf(type) === 'string' ? [] : ['TYPE', textOf(type)];
      return ['SCAN', `${cursor}`, 'COUNT', `${count}`, ...match, ...ofType];
    }
    case 'scansorted': {
      const { serial, from, count, pattern } = command;
      const cursor = from.length === 0 ? `${serial}` : `${serial}-${hex(from)}`;
      return ['SCAN', cursor, 'COUNT', `${count}`, 'MATCH', textOf(pattern), 'SORTED'];
    }
    case 'delex': {
      const { key, comparison, comparand } = command;
      return ['DELEX', byteString(key), comparison.toUpperCase(), byteString(comparand)];
    }
    case 'outcome':
      return [];
    case 'setlease':
      return [...wordsOf({ ...command, kind: 'setex' }), 'LEASE'];
    case 'setex': {
      const { key, value, expiry, ms } = command;
      return ['SET', byteString(key), byteString(value), ...options(command), ...time(expiry, ms)];
    }
    case 'expire': {
      const { key, expiry, ms, nx, xx, gt, lt } = command;
      const conditions = { NX: nx, XX: xx, GT: gt, LT: lt };
      return [
        expiry === 'at' ? 'PEXPIREAT' : 'PEXPIRE',
        byteString(key),
        String(ms),
        ...Object.entries(conditions).flatMap(([word, isSet]) => (isSet ? [word] : [])),
      ];
    }
    case 'delrev':
      return ['DELEX', byteString(command.key), 'IFREV', String(command.revision)];
    case 'transaction':
      return joinTransaction({
        guards: command.guards.map(({ key, revision }) => [byteString(key), String(revision)]),
        commands: command.operations.map((bytes) => wordsOf(decodeOperation(bytes))),
      });
    case 'getex': {
      const { key, expiry, ms } = command;
      const change = expiry === 'never' ? ['PERSIST'] : expiry === 'keep' ? [] : time(expiry, ms);
      return ['GETEX', byteString(key), ...change];
    }
    case 'tick':
    case 'statecheck':
    case 'subscribercounts':
      return ['TICK'];
    case 'timesettled':
      return ['TICK', command.isSettled ? 'SETTLED' : 'UNSETTLED'];
    case 'timestep':
      return ['TICK', 'STEP', String(command.stepMs)];
    case 'hset': {
      const words = command.pairs.flatMap(({ key, value }) => [key, value]).map(textOf);
      return ['HSET', byteString(command.key), ...words];
    }
    case 'hincrby':
      return ['HINCRBY', byteString(command.key), byteString(command.field), `${command.delta}`];
    case 'smove': {
      const { source, destination, member } = command;
      return ['SMOVE', textOf(source), textOf(destination), textOf(member)];
    }
    case 'sinter':
      return ['SMEMBERS', ...command.keys.map(textOf)];
    case 'zadd': {
      const words = command.pairs.flatMap(({ key: score, value }) => [score, value]).map(textOf);
      return [command.options === 0 ? 'ZADD' : 'ZINCRBY', textOf(command.key), ...words];
    }
    case 'zpopmin':
      return ['ZPOPMIN', textOf(command.key)];
    case 'zrange':
      return [
        'ZRANGE',
        textOf(command.key),
        textOf(command.min),
        textOf(command.max),
        'WITHSCORES',
      ];
    case 'lpush': {
      const { atEnd, key, elements } = command;
      return [atEnd ? 'RPUSH' : 'LPUSH', textOf(key), ...elements.map(textOf)];
    }
    case 'lpop':
      return [command.atEnd ? 'RPOP' : 'LPOP', textOf(command.key)];
    case 'blpop':
      return [command.atEnd ? 'BRPOP' : 'BLPOP', ...command.keys.map(textOf)];
    case 'lrange':
    case 'ltrim': {
      const { kind, key, start, stop } = command;
      return [kind.toUpperCase(), textOf(key), `${start}`, `${stop}`];
    }
    case 'lrem':
      return ['LREM', textOf(command.key), '0', textOf(command.element)];
    case 'lmove': {
      const ends = [command.fromEnd, command.toEnd].map((atEnd) => (atEnd ? 'RIGHT' : 'LEFT'));
      return ['LMOVE', textOf(command.source), textOf(command.destination), ...ends];
    }
    case 'copy': {
      const { source, destination, replace } = command;
      return ['COPY', textOf(source), textOf(destination), ...(replace ? ['REPLACE'] : [])];
    }
    case 'copyto':
      return wordsOf({ ...command, kind: 'copy' }).toSpliced(3, 0, 'DB', `${command.database}`);
    case 'move':
      return ['MOVE', textOf(command.key), `${command.database}`];
    case 'select':
      return ['SELECT', `${command.database}`];
    case 'settingsv4':
      return ['CONFIG', 'SET', ...textOf(command.others).split(' ')];
    case 'xadd': {
      const { key, lengthMax, id, fields } = command;
      return ['XADD', textOf(key), 'MAXLEN', `${lengthMax}`, textOf(id), ...fields.map(textOf)];
    }
    case 'xgroup|create':
      return ['XGROUP', 'CREATE', textOf(command.key), textOf(command.group), '0', 'MKSTREAM'];
    case 'xreadgroup': {
      const { group, consumer, countMax, streams } = command;
      const reader = [textOf(group), textOf(consumer), 'COUNT', `${countMax}`];
      const keys = streams.map(({ key }) => textOf(key));
      return ['XREADGROUP', 'GROUP', ...reader, 'STREAMS', ...keys, ...keys.map(() => '>')];
    }
    case 'eval':
    case 'evalsha': {
      const { kind, keyCount, script, words } = command;
      const texts = words.map((word) => byteString(word));
      return [kind.toUpperCase(), byteString(script), String(keyCount), ...texts];
    }
    case 'acl|setuser':
      return ['ACL', 'SETUSER', byteString(command.name), ...command.rules.map(textOf)];
    case 'publish': {
      const name = command.isSharded ? 'SPUBLISH' : 'PUBLISH';
      return [name, byteString(command.channel), byteString(command.message)];
    }
    default:
      // The log stores the words of these commands as the client sent them.
      return [...command.kind.toUpperCase().split('|'), ...fieldsOf(command).flatMap(plainWords)];
  }
}

function plainWords({ value }: CommandField): readonly string[] {
  if (value instanceof Uint8Array) return [textOf(value)];
  if (typeof value === 'object') {
    return value.flatMap((item) =>
      item instanceof Uint8Array ? textOf(item) : [textOf(item.key), textOf(item.value)],
    );
  }
  throw new Error("the reference machine doesn't implement this command");
}

const textOf = (bytes: Uint8Array): string => byteString(bytes);

/** The words for a TTL: PX ms, PXAT ms or KEEPTTL. */
function time(expiry: Expiry, ms: number): string[] {
  if (expiry === 'keep') return ['KEEPTTL'];
  return expiry === 'never' ? [] : [expiry === 'at' ? 'PXAT' : 'PX', String(ms)];
}

interface Options {
  readonly condition: SetCondition;
  readonly comparand: Uint8Array;
  readonly get: boolean;
}

function options({ condition, comparand, get }: Options): string[] {
  const last = get ? ['GET'] : [];
  if (condition === 'none') return last;
  const compares = condition.startsWith('if');
  return [condition.toUpperCase(), ...(compares ? [byteString(comparand)] : []), ...last];
}

function decodeOperation(bytes: Uint8Array): Command {
  // The bytes are decoded as an envelope of version 1, which holds nothing but the operation.
  const command = decodeCommand(concatBytes([Uint8Array.of(1), bytes]));
  if (typeof command === 'string') throw new Error(`a transaction has a ${command} command`);
  return command;
}

/** The words of an entry's command without the revisions that WATCH saw, which clients never learn. */
export function knownToClients(words: readonly string[]): readonly string[] {
  if (words[0] === 'ONCE') return [...words.slice(0, 5), ...knownToClients(words.slice(5))];
  if (words[0] !== 'TRANSACTION') return words;
  const { guards, commands } = splitTransaction(words);
  return joinTransaction({ guards: guards.map(([key]) => [key, '?']), commands });
}

/** Converts a client's words to the form that `wordsOf` gives for the same command in the log. */
export function normalized(words: readonly string[]): readonly string[] {
  const [name = '', ...others] = words;
  const upper = inCapitals(name);
  switch (upper) {
    case 'ONCE': {
      const hasAck = inCapitals(others[2] ?? '') === 'ACK';
      const command = others.slice(hasAck ? 4 : 2);
      const session = [...others.slice(0, 2), 'ACK', hasAck ? others[3]! : '0'];
      return [upper, ...session, ...(command.length === 0 ? [] : normalized(command))];
    }
    case 'EXPIRE':
    case 'PEXPIRE':
    case 'EXPIREAT':
    case 'PEXPIREAT': {
      const [key, amount, ...conditions] = others;
      const name = upper.endsWith('AT') ? 'PEXPIREAT' : 'PEXPIRE';
      const order = ['NX', 'XX', 'GT', 'LT'];
      const given = conditions.map(inCapitals);
      return [name, key!, inMs(upper, amount!), ...order.filter((word) => given.includes(word))];
    }
    case 'SETEX':
    case 'PSETEX':
      return ['SET', others[0]!, others[2]!, 'PX', inMs(upper, others[1]!)];
    case 'GETEX':
      return [upper, others[0]!, ...normalizedTime(others.slice(1))];
    case 'TRANSACTION': {
      const { guards, commands } = splitTransaction(words);
      return knownToClients(joinTransaction({ guards, commands: commands.map(normalized) }));
    }
    case 'INCR':
      return ['INCRBY', others[0]!, '1'];
    case 'DECR':
      return ['INCRBY', others[0]!, '-1'];
    case 'DECRBY':
      return ['INCRBY', others[0]!, String(-BigInt(others[1]!))];
    case 'SET':
      if (others.length === 2) return upper === name ? words : [upper, ...others];
      return ['SET', others[0]!, others[1]!, ...normalizedOptions(others.slice(2))];
    default:
      return upper === name ? words : [upper, ...others];
  }
}

function normalizedOptions(options: readonly string[]): string[] {
  const condition: string[] = [];
  let time: string[] = [];
  let get = false;
  let lease: string[] = [];
  for (let at = 0; at < options.length; at++) {
    const word = inCapitals(options[at]!);
    if (word === 'GET') get = true;
    else if (word === 'LEASE') lease = [word];
    else if (word === 'KEEPTTL') time = [word];
    else if (TIMES.has(word)) time = normalizedTime([word, options[++at]!]);
    else condition.splice(0, condition.length, word);
    if (word === 'IFEQ' || word === 'IFNE' || word === 'IFREV') condition.push(options[++at]!);
  }
  return [...condition, ...(get ? ['GET'] : []), ...time, ...lease];
}

const TIMES: ReadonlySet<string> = new Set(['EX', 'PX', 'EXAT', 'PXAT']);

function normalizedTime([option, amount]: readonly string[]): string[] {
  if (option === undefined) return [];
  const word = inCapitals(option);
  if (amount === undefined) return [word];
  return [word.endsWith('AT') ? 'PXAT' : 'PX', inMs(word, amount)];
}

/**
 * Converts a time to ms. Options and commands that begin with P have ms, the others seconds. The log has
 * no negative times.
 */
function inMs(name: string, amount: string): string {
  return String(Math.max(0, Number(amount) * (name.startsWith('P') ? 1 : 1000)));
}

/** Formats a reply of the state machine as text. */
export function replyText(reply: Reply): ReplyText {
  switch (reply.kind) {
    case 'simple':
      return `+${reply.text}`;
    case 'error':
      return `-${reply.text}`;
    case 'integer':
      return `:${reply.value}`;
    case 'bulk':
      return `$${reply.bytes}`;
    case 'null':
    case 'null-array':
      return '(nil)';
    case 'double':
      return `$${formatDouble(reply.value)}`;
    case 'array':
    case 'set':
      return `[${reply.items.map(replyText).join(' ')}]`;
    case 'packed':
      return replyText(unpack(reply));
    case 'by-key':
      return replyText(array(reply.entries.map(array)));
    case 'map':
    case 'pairs':
      return `[${reply.entries.flat().map(replyText).join(' ')}]`;
    case 'blob':
      return `$${byteString(reply.bytes)}`;
    case 'verbatim':
      return `$${reply.bytes}`;
    default:
      throw new Error(`no command of the reference machine returns the reply ${reply.kind}`);
  }
}

/** Formats a reply for a violation's message: `$1` becomes `"1"`, and `:1` becomes `1`. */
export function shownReply(text: ReplyText): string {
  switch (text[0]) {
    case '$':
      return JSON.stringify(utf8Decode(bytesOf(text.slice(1))));
    case ':':
    case '+':
      return text.slice(1);
    case '-':
      return `(error) ${text.slice(1)}`;
    case '[':
      // An item ends at the brackets that close lists, or where the next item begins.
      return text.replace(/(?<=[[ ])[$:+-].*?(?=\]*(?:$| [$:+[(-]))/gs, shownReply);
    default:
      return text;
  }
}

/** Formats a reply that a client has received as text. */
export function respText(value: RespValue): ReplyText {
  switch (value.kind) {
    case 'bulk':
      return `$${byteString(value.bytes)}`;
    case 'array':
      return `[${value.items.map(respText).join(' ')}]`;
    case 'simple':
    case 'error':
    case 'integer':
    case 'null':
      return replyText(value);
    default:
      throw new Error(`no command of the reference machine returns the reply ${value.kind}`);
  }
}

/** Formats a client's reply as the log has it. There, PUBLISH counts no receivers. */
export function loggedText(words: readonly string[], value: RespValue): ReplyText {
  if (words[0] === 'ONCE') return loggedText(normalized(words).slice(5), value);
  if (words[0] === 'TRANSACTION' && value.kind === 'array') {
    const { commands } = splitTransaction(words);
    return `[${value.items.map((item, at) => loggedText(commands[at] ?? [], item)).join(' ')}]`;
  }
  const isCount = value.kind === 'integer' && (words[0] === 'PUBLISH' || words[0] === 'SPUBLISH');
  return isCount ? ':0' : respText(value);
}
