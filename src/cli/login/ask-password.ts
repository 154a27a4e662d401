import { createInterface } from 'node:readline';
import { Writable } from 'node:stream';
import { CliError, ExitCode } from '../../nodejs/exit.ts';
import { harmless } from '../../nodejs/quoting.ts';
import type { Io } from '../output/io.ts';

/** Asks for a password on the terminal, and doesn't show it. @throws CliError after Ctrl-C or Ctrl-D */
export async function askPassword(question: string, io: Io): Promise<string> {
  io.stderr.write(`${harmless(question)}: `);
  const readline = createInterface({
    input: io.tty.input,
    output: new Writable({ write: (_chunk, _encoding, done) => done() }),
    terminal: true,
    historySize: 0,
  });
  try {
    return await new Promise<string>((resolve, reject) => {
      const interrupted = () => reject(new CliError(ExitCode.Other, 'interrupted'));
      readline.on('line', resolve).on('SIGINT', interrupted).on('close', interrupted);
    });
  } finally {
    readline.close();
    io.stderr.write('\n');
  }
}
