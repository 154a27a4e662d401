import { byteString } from '../../base/bytes/bytes.ts';
import { array, bulk, integer, map, type Reply } from '../../base/replies/reply.ts';
import { hasKeys, keyPlaces } from '../../kv/commands/command-info.ts';
import { resolveCommand } from '../../protocol/commands/command-table.ts';
import { isWord } from '../../protocol/commands/word-hash.ts';
import {
  invalidArguments,
  invalidCommand,
  noKeyArguments,
  syntaxError,
  tooLong,
} from '../../protocol/errors.ts';
import type { ConnectionHandler } from '../caller/client.ts';
import { allNames, categoriesOf, docsOf, entries, findEntry, infoOf } from './command-details.ts';
import { NamePattern, PATTERN_BYTES_MAX } from './name-pattern.ts';

/** The subcommands of COMMAND, which describe the commands of this server. */

/** The replies that describe all commands. They are built on first use and cached, because clients
 *  request them on every connection. */
let allInfo: Reply | null = null;
let allDocs: Reply | null = null;

export const all = (): Reply => {
  allInfo ??= array(entries.map(infoOf));
  return allInfo;
};

export const count: ConnectionHandler = () => integer(entries.length);

export const info: ConnectionHandler = (_connection, _service, args) =>
  args.length === 2 ? all() : array(args.slice(2).map((name) => infoOf(found(name))));

export const docs: ConnectionHandler = (_connection, _service, args) => {
  if (args.length === 2) {
    allDocs ??= map(entries.map(docsOf));
    return allDocs;
  }
  const asked = args.slice(2).map(found);
  return map(asked.flatMap((entry) => (entry === undefined ? [] : [docsOf(entry)])));
};

/** COMMAND GETKEYS command [arg ...]: returns the keys among the arguments of a command. */
export const getKeys: ConnectionHandler = (_connection, _service, args) => {
  const words = args.slice(2);
  const [word, second] = words as [Uint8Array, Uint8Array?];
  const sub = second === undefined ? '' : `${byteString(word)}|${byteString(second)}`;
  const spec = (findEntry(sub) ?? found(word))?.spec;
  if (spec === undefined || spec === null) return invalidCommand;
  if (!hasKeys(spec.keys)) return noKeyArguments;
  const places = keyPlaces(spec.keys, words);
  const fits = 'where' in resolveCommand(words);
  if (!fits || places.some((place) => place >= words.length)) return invalidArguments;
  if (places.length === 0) return noKeyArguments;
  return array(places.map((place) => bulk(byteString(words[place]!))));
};

/** COMMAND LIST [FILTERBY MODULE name | ACLCAT category | PATTERN pattern]: returns the names of
 *  commands. */
export const list: ConnectionHandler = (_connection, _service, args) => {
  if (args.length === 2) return names(() => true);
  if (args.length !== 5 || !isWord(args[2]!, 'filterby')) return syntaxError;
  const value = byteString(args[4]!);
  if (isWord(args[3]!, 'module')) return names(() => false);
  if (isWord(args[3]!, 'aclcat')) {
    return names((name) => categoriesOf(findEntry(name)!).includes(value.toLowerCase()));
  }
  if (!isWord(args[3]!, 'pattern')) return syntaxError;
  const { length } = args[4]!;
  if (length > PATTERN_BYTES_MAX) return tooLong('pattern', length, PATTERN_BYTES_MAX);
  const pattern = new NamePattern(value);
  return names((name) => pattern.matches(name));
};

const found = (name: Uint8Array) => findEntry(byteString(name));

const names = (wanted: (name: string) => boolean) => array(allNames.filter(wanted).map(bulk));
