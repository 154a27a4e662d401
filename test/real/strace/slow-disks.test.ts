import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { main } from '../../../src/cli/main.ts';
import { FakeIo } from '../../cli/fake-io.ts';
import { until } from '../../until.ts';
import { Cluster, SMALL_DKVS, USUAL_TIMING } from '../cluster.ts';
import { type Command, PATIENT } from '../program.ts';
import { missingStrace } from './strace.ts';

/** The two syncs of a vote take longer than any election timeout. */
const SYNC_MS = 350;

const SLOW_DKVS: Command = [
  ...(['strace', '-D', '-f', '--seccomp-bpf', '-o', '/dev/null'] as const),
  ...['-e', 'trace=fsync,fdatasync', '-e', `inject=fsync,fdatasync:delay_enter=${SYNC_MS * 1000}`],
  ...SMALL_DKVS,
];

// replica/lateness/slow-elections.test.ts checks how long this takes, in simulated time.
describe('if every fsync is slow', { skip: missingStrace() }, () => {
  it('a new cluster starts, replaces a killed leader, and names the cause', async () => {
    const cluster = await Cluster.start({ ...USUAL_TIMING, program: () => SLOW_DKVS });
    try {
      const leader = await cluster.leader();
      await cluster.kill(leader);
      const others = cluster.others(leader);
      await cluster.leader(others);
      const reply = await cluster.client.command(['GET', 'started']);
      assert.equal(reply.kind, 'bulk');
      for (const name of others) assert.match(cluster.log(name), /"event":"disk-slow"/);

      const status = async () => {
        const io = new FakeIo();
        Object.assign(io.env, PATIENT);
        await main(['status', ...cluster.cliFlags], io);
        return io;
      };
      // A busy machine may stall a disk for a moment.
      const { stderr } = await until(
        async () => {
          const io = await status();
          return io.stdout.text.match(/ disk slow$/gm)?.length === others.length && io;
        },
        () => 'slow disks in dkvs status',
      );
      assert.match(stderr.text, /^(Slow fsync on n\d \(\d+ ms\)\..*\n){2}/);
    } finally {
      await cluster.close();
    }
  });
});
