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

it("the manual's program for BullMQ with a cluster client runs its job", { skip }, async () => {
  const { blocks } = page('docs/from-redis/other-modes.md');
  const { lines } = blocks.find(({ lines }) => lines[0] === '// queue.mjs')!;
  const cluster = await Cluster.start();
  const source = cluster.withPorts(lines.join('\n'));
  const program = new Program([process.execPath, '--input-type=module', '-e', source], { cwd });
  try {
    await program.prints(/^mail to ann@example\.com$/m);
  } finally {
    await program.end('SIGKILL');
    await cluster.close();
  }
});
