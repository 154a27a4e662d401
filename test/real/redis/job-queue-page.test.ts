import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { it } from 'node:test';
import { page } from '../../structure/documents.ts';
import { ROOT } from '../../structure/sources.ts';
import { mayMiss } from '../../tools.ts';
import { Cluster } from '../cluster.ts';
import { Program } from '../program.ts';

/** `npm run packages -- --install` puts BullMQ there. */
const cwd = join(ROOT, 'build', 'packages');
const skip =
  !existsSync(join(cwd, 'node_modules', 'bullmq')) &&
  mayMiss('bullmq', 'npm run packages -- --install was not run');

// sentinel/job-queues.test.ts runs the other programs of the page.
it('the program for a cluster client on the page "Job queues" runs its job', { skip }, async () => {
  const { blocks } = page('docs/from-redis/job-queues.md');
  const { lines } = blocks.find(({ lines }) => lines[0] === '// queue.mjs')!;
  const cluster = await Cluster.start();
  const source = lines
    .join('\n')
    .replace(/\b700([123])\b/g, (_, node) => String(cluster.members[node - 1]!.port));
  const program = new Program([process.execPath, '--input-type=module', '-e', source], { cwd });
  try {
    await program.prints(/^mail to ann@example\.com$/m);
  } finally {
    await program.end('SIGKILL');
    await cluster.close();
  }
});
