import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { after, describe, it } from 'node:test';
import { bundleProgram } from '../../bench/instructions/bundle.ts';
import { instructionsIn } from '../../bench/instructions/cachegrind.ts';
import { CASES, casesWith } from '../../bench/instructions/cases.ts';
import { Clients } from '../../bench/instructions/clients.ts';
import { startCluster } from '../../bench/instructions/cluster.ts';
import { report } from '../../bench/instructions/instructions.ts';
import { Loop } from '../../bench/instructions/loop.ts';
import { InstantNetwork } from '../../bench/instructions/network.ts';
import { hasBullmq, PACKAGES } from '../../bench/jobs/packages.ts';
import { slow } from '../amount.ts';
import { missingRelease } from '../real/upgrade-build.ts';
import { commitOf, LAST_RELEASE } from '../releases.ts';
import { ROOT } from '../structure/sources.ts';

const PREVIOUS = LAST_RELEASE.commit;
const scratch = mkdtempSync(join(tmpdir(), 'dkvs-instructions-'));
after(() => rmSync(scratch, { recursive: true, force: true }));

describe('the benchmark of instructions', () => {
  it('gets an answer in each case, and stops at an error', { skip: slow }, () => {
    const loop = new Loop();
    const network = new InstantNetwork(loop);
    const { leader, follower } = startCluster(loop, network);
    for (const load of CASES) {
      const few = { ...load, clients: 2, operations: 16 };
      assert.equal(
        new Clients(loop, network, load.isForwarded ? follower : leader, few).run(32),
        32,
      );
    }
    const wrong = { ...CASES[0]!, operations: 1, commands: () => [['INCR', 'hash:0']] };
    assert.throws(() => new Clients(loop, network, leader, wrong).run(1), /WRONGTYPE/);
  });

  it("adds up cachegrind's output, without the compiler", () => {
    const output = [
      ...['cmd: node 1 2', 'events: Ir', 'fl=???', 'fn=???', '0 500'],
      ...['fn=v8::internal::compiler::Typer::Run()', '0 6000'],
      ...[
        'fn=v8::internal::RootIndexMap::Lookup()',
        '0 900',
        'fn=std::_Rb_tree_increment()',
        '0 100',
      ],
      ...['fn=v8::internal::Sweeper::RawSweep(v8::internal::Page*)', '0 9000'],
      ...['fl=memcpy.S', 'fn=memcpy', '12 30', '13 4', 'summary: 7534'],
    ];
    assert.equal(instructionsIn(output.join('\n')), 534);
  });

  it('fails for a case that needs over 3 % more', () => {
    const before = { title: 'a release', counts: [1000, 1000, 1000] };
    assert.deepEqual(report(['a', 'b', 'c'], [500, 1029, 1031], before).failures, [
      'c needs 3.1 % more instructions than before',
    ]);
  });

  it('is part of the release run, against the previous release', () => {
    const script = readFileSync(join(ROOT, '.ci', 'run'), 'utf8');
    assert.match(
      script,
      /last=.*LAST_RELEASE\.commit.*\n *npm run bench -- instructions --against "\$last" --stored\n/,
    );
  });

  it('runs the source of that release', { skip: slow || missingRelease(PREVIOUS) }, async () => {
    const program = await bundleProgram(join(scratch, 'before'), PREVIOUS);
    const packages = hasBullmq() ? PACKAGES : '';
    const titles = casesWith(packages).map(({ title }) => title);
    const printed = execFileSync(process.execPath, [program, '0.01', packages, ...titles], {
      encoding: 'utf8',
    });
    assert.equal(JSON.parse(printed).length, titles.length);
    // The bundle follows that source, not the working tree.
    await assert.rejects(
      bundleProgram(join(scratch, 'first'), commitOf('0.1')),
      /can't be measured/,
    );
  });
});
