import { resolve } from 'node:path';
import { shellWord } from '../../nodejs/quoting.ts';
import type { Io } from '../output/io.ts';
import { ownCommand } from '../own-command.ts';

// The commands that a local cluster prints, for another terminal in the same directory.

export const DEFAULT_DIRECTORY = './dkvs-data';

/** npm runs scripts in the directory of the package, and keeps the user's directory in INIT_CWD. */
const userDirectory = ({ env }: Io): string => env['INIT_CWD'] ?? process.cwd();

/** The command line that runs this same `dkvs`. */
export const commandFor = (io: Io): string => ownCommand(io.env, userDirectory(io));

/** The command line that controls the cluster in a data directory. @param words such as `restart n1` */
export function controlCommand(io: Io, directory: string, words: string): string {
  const path = resolve(directory);
  const isDefault = path === resolve(userDirectory(io), DEFAULT_DIRECTORY);
  return `${commandFor(io)} cluster ${words}${isDefault ? '' : ` --data ${shellWord(path)}`}`;
}
