import { Worker } from 'node:worker_threads';
import { mapUncaughtErrors } from '../../nodejs/source-lines.ts';
import { HostedNode } from './hosted-node.ts';
import type { ToNode } from './messages.ts';

// The process of an embedded node (node-process.ts).

/**
 * The node ends with its program, even after `kill -9`. A thread waits for that, because the node may be
 * busy for seconds, and would keep the restarted program out of the data directory.
 */
const WATCHDOG = `
  const input = new (require('node:net').Socket)({ fd: 0, readable: true, writable: false });
  input.on('error', () => {}).on('close', () => process.kill(process.pid, 'SIGKILL')).resume();
`;

mapUncaughtErrors();
// Terminals and supervisors signal all processes of a service. The program needs its node until it has
// finished its own work.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGUSR2'] as const)
  process.on(signal, () => {});
new Worker(WATCHDOG, { eval: true });
// Under Bun, that thread never sees the end of the input.
process.on('disconnect', () => process.kill(process.pid, 'SIGKILL'));

const node = new HostedNode((message, sent) => process.send!(message, sent));
process.on('message', (message: ToNode) => {
  if (message.kind === 'stop') node.stop();
  else if (message.kind === 'check') node.check();
  else if (message.kind === 'leave') void node.leave(message.timeoutMs);
  else void node.run(message).then(() => process.exit());
});
