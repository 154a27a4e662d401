// A lasting command that crashes after printing many lines that weren't read yet.

import type { CliCommand } from '../../../src/cli/command.ts';
import { processIo } from '../../../src/cli/output/io.ts';
import { lasting } from '../../../src/cli/output/lasting-command.ts';

const command = {
  run: () => {
    for (let i = 0; i < 200; i++) console.error(`${i} ${'.'.repeat(1000)}`);
    setImmediate(() => {
      throw new Error('these are the last words');
    });
    return new Promise(() => {});
  },
} as unknown as CliCommand;

await lasting(command, 'continue').run({} as Parameters<CliCommand['run']>[0], processIo());
