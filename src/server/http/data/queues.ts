import type { Client } from '../../../client/client.ts';
import { type JobState, type QueuePart, queueKey } from '../../../client/jobs/queue-layout.ts';
import { RETRY, removeFrom } from '../../../client/jobs/queue-scripts.ts';
import type {
  Bytes,
  Conflict,
  Job,
  JobEdit,
  QueuePage,
  QueueQuery,
} from '../../../page/data/messages.ts';
import { dataLimits } from './limits.ts';
import { argumentsOf, type NodeReader, pairsOf, plainOf } from './node-reader.ts';

/** The counts of a queue of `db.queue`, and one page of the jobs in one stage. */
export async function readQueue(
  reader: NodeReader,
  { name, stage, from }: QueueQuery,
): Promise<QueuePage> {
  const key = (part: QueuePart) => queueKey(name, part);
  const nowUs = Date.now() * 1000;
  // The latest failure comes first, and otherwise the job that is due first.
  const range = {
    waiting: [key('waiting'), '-inf', String(nowUs)],
    delayed: [key('waiting'), `(${nowUs}`, '+inf'],
    running: [key('running'), '-inf', '+inf'],
    failed: [key('failed'), '+inf', '-inf', 'REV'],
  };
  const page = ['LIMIT', String(from), String(dataLimits.pageJobs)];
  const [waiting, delayed, running, failed, ids] = await Promise.all([
    reader.read('ZCOUNT', ...range.waiting),
    reader.read('ZCOUNT', ...range.delayed),
    reader.read('ZCARD', key('running')),
    reader.read('ZCARD', key('failed')),
    reader.read<Bytes[]>('ZRANGE', ...range[stage], 'BYSCORE', ...page, 'WITHSCORES'),
  ]);
  const jobs: Job[] = [];
  let bytes = 0;
  // A payload may be long, so the jobs are read one by one.
  for (const [id, atUs] of pairsOf(ids)) {
    const [payload, state] = await Promise.all([
      reader.read<Bytes | null>('HGET', key('jobs'), id),
      reader.read<Bytes | null>('HGET', key('state'), id),
    ]);
    jobs.push({ id, atMs: Number(atUs) / 1000, payload: payload ?? '', ...attemptsIn(state) });
    bytes += (payload?.length ?? 0) + (state?.length ?? 0);
    if (bytes >= dataLimits.pageBytes) break;
  }
  const counts = {
    waiting: Number(waiting),
    delayed: Number(delayed),
    running: Number(running),
    failed: Number(failed),
  };
  return { counts, jobs };
}

/** Extracts the attempts and the error from a job's stored state. Any client may have written that
 *  state, so one of another form is shown as the error. */
function attemptsIn(state: Bytes | null): Pick<Job, 'attempts' | 'error'> {
  if (state === null) return { attempts: 0, error: '' };
  try {
    const { attempts, error = '' }: JobState = JSON.parse(Buffer.from(state, 'latin1').toString());
    return { attempts: Number(attempts), error: Buffer.from(String(error)).toString('latin1') };
  } catch {
    return { attempts: null, error: state };
  }
}

/**
 * Edits a job by running a script of the client library.
 * @returns null if the job was there
 */
export async function editJob(
  client: Client,
  { queue, id, stage, action }: JobEdit,
): Promise<Conflict | null> {
  const script = action === 'retry' ? RETRY : removeFrom(stage === 'delayed' ? 'waiting' : stage);
  const [name, ...words] = script.command((part) => queueKey(queue, part), [id]).map(String);
  const count = plainOf(await client.command([name!, ...argumentsOf(words)]));
  return count === '0' ? { check: 0, found: null } : null;
}
