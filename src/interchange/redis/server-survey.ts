import type { Address } from '../../client/address.ts';
import { ImportError } from '../error.ts';
import { type DatabaseChoice, hasPlace, otherDatabase } from '../import/databases.ts';
import type { Found } from '../import/found.ts';
import type { MORE, Reading } from './byte-input.ts';
import { accepted, type Conversation, fieldIn, isDenied, textIn } from './conversation.ts';
import { refusedFunctions } from './left-behind.ts';
import { ServerError, type ServerReply } from './replies.ts';

/*
 * Finds out what a server has besides the keys that SCAN shows: other masters, other databases and
 * functions. Permissions or a hosted service may forbid any of the commands for that, most often INFO. So
 * each lookup has a fallback, and the user is told if both fail.
 */

/** Without INFO, databases are tried up to this number. */
const DATABASES_MAX = 1024;

/** The errors of a server that answers no command. */
const REFUSES_ALL = /^(NOAUTH|DENIED|BUSY|ERR max number of clients)/;

export interface Survey {
  /** The reply to INFO; empty if the server refuses it. */
  readonly information: string;
  readonly isValkey: boolean;
  /** The layout of the Redis Cluster; null if the server isn't in one. */
  readonly cluster: ClusterSurvey | null;
}

interface ClusterSurvey {
  /** The ranges of slots with their masters, as one text. */
  readonly slots: string;
  /** Whether this server is known to be one of the masters. */
  readonly isMaster: boolean;
  /** The addresses of the other masters. An empty host means the host of this server. */
  readonly otherMasters: readonly Address[];
}

type SlotRange = [first: number, last: number, master: [Uint8Array | null, number, Uint8Array]];

/** Asks a server about itself and its cluster. @throws ImportError */
export function* survey(talk: Conversation): Reading<Survey> {
  const reply = yield* talk.ask('INFO');
  if (reply instanceof ServerError && REFUSES_ALL.test(reply.text)) accepted(reply);
  const information = textIn(reply);
  // No permission is needed for HELLO.
  const hello = yield* talk.ask('HELLO', '2');
  const mode = /^(?:redis|server)_mode:(\w+)/m.exec(information)?.[1] ?? fieldIn(hello, 'mode');
  const isValkey = /^valkey_version:/m.test(information) || fieldIn(hello, 'server') === 'valkey';
  if (mode === 'sentinel') {
    throw new ImportError('the server is a Sentinel', 'name its master in --from');
  }
  const cluster = mode === 'standalone' ? null : yield* surveyCluster(talk, mode === 'cluster');
  return { information, isValkey, cluster };
}

/**
 * Asks a server for the masters and slots of its Redis Cluster.
 * @param isKnown whether the server has already said that it is in a cluster
 */
function* surveyCluster(talk: Conversation, isKnown: boolean): Reading<ClusterSurvey | null> {
  const reply = yield* talk.ask('CLUSTER', 'SLOTS');
  if (reply instanceof ServerError) {
    if (!isKnown && !isDenied(reply)) return null;
    throw new ImportError(
      `can't find the masters of the Redis Cluster: ${reply.text}`,
      'the user needs the permission +cluster|slots',
    );
  }
  const masters = new Map<string, Address>();
  for (const [, , [host, port, id]] of reply as SlotRange[])
    masters.set(textIn(id), { host: textIn(host).replace(/^\?$/, ''), port });
  if (masters.size === 0) throw new ImportError('the Redis Cluster has no slots');
  const isMaster = masters.delete(textIn(yield* talk.ask('CLUSTER', 'MYID')));
  return { slots: slotsIn(reply), isMaster, otherMasters: [...masters.values()] };
}

const slotsIn = (reply: ServerReply): string =>
  (reply as SlotRange[])
    .map(([first, last, [, , id]]) => `${first}-${last} ${textIn(id)}`)
    .sort()
    .join();

/**
 * Checks that no slot has moved during the import. A key that moved from an unread master to one that was
 * already read would be missed.
 * @param slots the cluster's slots when the import began
 */
export function* checkSlots(talk: Conversation, slots: string): Reading<void> {
  if (slotsIn(accepted(yield* talk.ask('CLUSTER', 'SLOTS'))) === slots) return;
  throw new ImportError(
    'slots of the Redis Cluster have changed their master, so keys may be missing',
    'import again when the resharding or failover is over',
  );
}

/**
 * Reports what an import leaves behind. It may switch the connection to another database.
 * @param hasZeroInUrl whether the URL ends with /0. Many do by habit, so it excuses no other database
 * @returns the databases to import
 */
export function* leftBehind(
  talk: Conversation,
  { information, cluster }: Survey,
  choice: DatabaseChoice,
  hasZeroInUrl: boolean,
): Generator<Found | typeof MORE, readonly number[], void> {
  if (cluster === null && /^master_link_status:down/m.test(information)) {
    const why =
      'the server is a replica that is not connected to its master; import from the master';
    yield { place: 'later changes', why, refusedKey: null };
  }
  const databases = yield* databasesWithKeys(talk, information);
  const { from, into } = choice;
  if (databases === null && cluster === null && from === null) {
    const why =
      "can't tell which have keys, without INFO or SELECT and DBSIZE; choose one, as in --db 0";
    yield { place: 'other databases', why, refusedKey: null };
  }
  const only = from ?? (hasZeroInUrl ? 0 : into === null ? null : (databases?.[0] ?? 0));
  const taken = (only === null ? (databases ?? [0]) : [only]).filter((n) => hasPlace(n, choice));
  for (const database of databases ?? (only === null ? [] : [only]))
    if (!taken.includes(database)) yield otherDatabase(database, only, from !== null);
  const libraries = yield* talk.ask('FUNCTION', 'LIST');
  if (isDenied(libraries) && !/^number_of_libraries:0/m.test(information)) {
    yield { warning: "can't tell whether the server has functions, without FUNCTION LIST" };
  }
  for (const library of Array.isArray(libraries) ? libraries : [])
    yield refusedFunctions(fieldIn(library, 'library_name'));
  return taken;
}

/** Finds the databases that have keys. @returns null if the server doesn't tell */
function* databasesWithKeys(talk: Conversation, information: string): Reading<number[] | null> {
  if (information.includes('# Keyspace')) {
    return Array.from(information.matchAll(/^db(\d+):keys=[1-9]/gm), ([, number]) =>
      Number(number),
    );
  }
  const databases: number[] = [];
  for (let database = 0; database < DATABASES_MAX; database++) {
    const [selected, keys] = yield* talk.askAll([['SELECT', `${database}`], ['DBSIZE']]);
    if (isDenied(selected!) || typeof keys !== 'number') return null;
    if (selected instanceof ServerError) break;
    if (keys > 0) databases.push(database);
  }
  return databases;
}
