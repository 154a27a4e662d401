import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { withCluster } from '../cluster.ts';
import type { Endpoint } from '../endpoint.ts';
import { DKVS, Program } from '../program.ts';
import { ENTRANCES, type Entrance } from './entrances.ts';
import { missingPackage, PYTHON } from './sentinel/programs.ts';

const skip = missingPackage('python3-rq');

const preamble = ({ authority, url }: Endpoint) => `
from redis import Redis
from rq import Queue, SimpleWorker
redis = Redis.from_url('${url}'${authority ? `, ssl_ca_certs=${JSON.stringify(authority.file)}` : ''})
queue = Queue(connection=redis)

def enqueue_many(count, **options):
    return queue.enqueue_many([Queue.prepare_data('math.sqrt', (4,), **options)] * count)

def work():
    SimpleWorker([queue], connection=redis).work(burst=True, logging_level='WARNING')

def check_dependents(count, dependencies):
    jobs = enqueue_many(dependencies)
    dependents = [queue.enqueue('math.sqrt', 9, depends_on=jobs) for _ in range(count)]
    assert all(job.is_deferred for job in dependents)
    # Only the last dependency runs, because RQ reads all of them after each one.
    with redis.pipeline() as pipeline:
        for job in jobs[:-1]:
            job.set_status('finished', pipeline=pipeline)
        pipeline.ltrim(queue.key, -1, -1).execute()
    work()
    states = [job.get_status() for job in [jobs[-1], *dependents]]
    assert set(states) == {'finished'}, states
`;

/** Runs a program that uses RQ at a forwarding follower, or through the gateway. */
function runProgram(entrance: Entrance, source: string, ...flags: string[]): Promise<void> {
  const options = {
    ...entrance.options,
    size: 2,
    program: () => DKVS,
    flags: () => ['--follower', 'standalone', ...flags],
  };
  return withCluster(options, async (cluster) => {
    const leader = await cluster.leader();
    const at = entrance.endpointOf(cluster, cluster.others(leader)[0]!);
    const program = new Program([PYTHON, '-c', preamble(at) + source]);
    try {
      assert.equal(await program.ended(), 0);
    } finally {
      await program.end('SIGKILL');
    }
  });
}

function testLimits(entrance: Entrance): void {
  const run = (source: string, ...flags: string[]) => runProgram(entrance, source, ...flags);

  it('runs two jobs that depend on the same 600 jobs', () => run('check_dependents(2, 600)'));

  it('runs a job with 1,100 dependencies', () => run('check_dependents(1, 1100)'));

  it('enqueues 6,000 jobs in one transaction', () =>
    run(`
enqueue_many(6000, result_ttl=60, meta={'user': 1})
assert queue.count == 6000`));

  it('stores a result of 5 MB only with --value-bytes-max', async () => {
    const endsAs = (state: string) => `
job = queue.enqueue('os.urandom', 5_000_000)
work()
assert job.get_status() == '${state}', job.get_status()`;
    await run(endsAs('started'));
    await run(endsAs('finished'), '--value-bytes-max', '16mb');
  });
}

for (const entrance of ENTRANCES)
  describe(`RQ at the limits, ${entrance.title}`, { skip }, () => testLimits(entrance));
