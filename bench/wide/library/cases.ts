import { done, job, type LibraryCase } from './case.ts';
import { coordinationCases } from './coordination-cases.ts';
import { dataCases } from './data-cases.ts';

const getBytes: LibraryCase['theirs'] = ({ redis }, { id }) =>
  redis.getBuffer(`text:${id}`).then(done);

const lowLevel: readonly LibraryCase[] = [
  job('client.command', ({ client }, { id }) => client.command(['GET', `text:${id}`]), getBytes),
  job(
    'client.commandTo',
    ({ client, address }, { id }) => client.commandTo(address, ['GET', `text:${id}`]),
    getBytes,
  ),
  job(
    'client.readStale',
    ({ client }, { id }) => client.readStale(['GET', `text:${id}`]),
    getBytes,
  ),
  job(
    'client.getWithRevision',
    ({ client }, { id }) => client.getWithRevision(`text:${id}`),
    getBytes,
  ),
  job(
    'client.transaction',
    ({ client }, { id, text }) =>
      client.transaction([
        ['SET', `text:${id}`, text],
        ['INCR', `n:${id}`],
      ]),
    ({ redis }, { id, text }) =>
      redis.multi().set(`text:${id}`, text).incr(`n:${id}`).exec().then(done),
  ),
  job(
    'client.nextRevision',
    ({ client }) => client.nextRevision(),
    ({ redis }) => redis.dbsize().then(done),
  ),
  job(
    'client.statusOf',
    ({ client, address }) => client.statusOf(address),
    ({ redis }) => redis.info().then(done),
  ),
];

export const libraryCases: readonly LibraryCase[] = [
  ...dataCases,
  ...coordinationCases,
  ...lowLevel,
];

/** The methods that have no case, by the reason. */
export const UNTIMED_METHODS: Readonly<Record<string, readonly string[]>> = {
  'a program calls it once': ['db.end', 'db.close', 'client.close'],
  'it mostly waits for its period': ['db.every', 'schedule.close'],
  'only other methods call it': [
    ...['map', 'hash', 'list', 'set', 'sortedSet', 'queue'].map((name) => `${name}.viewIn`),
    ...['tx.store', 'client.warn', 'client.origin', 'client.follow', 'client.submit'],
    ...['client.lineTo', 'client.pendingOn', 'client.endWaits', 'client.ask', 'client.answered'],
  ],
  'the case of `db.changes` runs its code': ['client.changes'],
};
