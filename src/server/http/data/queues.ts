import type { Client } from '../../../client/client.ts';
import { type JobState, type QueuePart, queueKey } from '../../../client/jobs/queue-layout.ts';
import { REMOVE, RETRY } from '../../../client/jobs/queue-scripts.ts';
import type {
  Bytes,
  Conflict,
  FailedJob,
  JobEdit,
  QueuePage,
  QueueQuery,
} from '../../../page/data/messages.ts';
import { dataLimits } from './limits.ts';
import { argumentsOf, type NodeReader, pairsOf, plainOf } from './node-reader.ts';

/** The counts of a queue of `db.queue`, and one page of its failed jobs, the latest failure first. */
export async function readQueue(
  reader: NodeReader,
  { name, from }: QueueQuery,
): Promise<QueuePage> {
  const key = (part: QueuePart) => queueKey(name, part);
  const nowUs = Date.now() * 1000;
  const range = [String(from), String(from + dataLimits.pageJobs - 1)];
  const [waiting, delayed, running, failedCount, ids] = await Promise.all([
    reader.read('ZCOUNT', key('waiting'), '-inf', String(nowUs)),
    reader.read('ZCOUNT', key('waiting'), `(${nowUs}`, '+inf'),
    reader.read('ZCARD', key('running')),
    reader.read('ZCARD', key('failed')),
    reader.read<Bytes[]>('ZRANGE', key('failed'), ...range, 'REV', 'WITHSCORES'),
  ]);
  const failed: FailedJob[] = [];
  let bytes = 0;
  // A payload may be long, so the jobs are read one by one.
  for (const [id, failedAtUs] of pairsOf(ids)) {
    const [payload, state] = await Promise.all([
      reader.read<Bytes | null>('HGET', key('jobs'), id),
      reader.read<Bytes | null>('HGET', key('state'), id),
    ]);
    const failedAtMs = Number(failedAtUs) / 1000;
    failed.push({ id, failedAtMs, payload: payload ?? '', ...failureIn(state ?? '') });
    bytes += (payload?.length ?? 0) + (state?.length ?? 0);
    if (bytes >= dataLimits.pageBytes) break;
  }
  const counts = {
    waiting: Number(waiting),
    delayed: Number(delayed),
    running: Number(running),
    failed: Number(failedCount),
  };
  return { counts, failed };
}

/** Extracts the attempts and the error from a failed job's stored state. Any client may have written that
 *  state, so one of another form is shown as the error. */
function failureIn(state: Bytes): Pick<FailedJob, 'attempts' | 'error'> {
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
  { queue, id, action }: JobEdit,
): Promise<Conflict | null> {
  const script = action === 'retry' ? RETRY : REMOVE;
  const [name, ...words] = script.command((part) => queueKey(queue, part), [id]).map(String);
  const count = plainOf(await client.command([name!, ...argumentsOf(words)]));
  return count === '0' ? { check: 0, found: null } : null;
}
