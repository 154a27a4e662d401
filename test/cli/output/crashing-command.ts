// A long-running command that crashes after printing many lines that weren't read yet.

import type { CliCommand } from '../../../src/cli/command.ts';
import { processIo } from '../../../src/cli/output/io.ts';
import { longRunning } from '../../../src/cli/output/long-running-command.ts';

const command = {
  run: () => {
    for (let i = 0; i < 200; i++) console.error(`${i} ${'.'.repeat(1000)}`);
    setImmediate(() => {
      throw new Error('these are the last words');
    });
    return new Promise(() => {});
  },
} as unknown as CliCommand;

await longRunning(command, 'continue').run({} as Parameters<CliCommand['run']>[0], processIo());
