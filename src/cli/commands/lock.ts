import { usageError } from '../../nodejs/exit.ts';
import { flag, option } from '../../nodejs/settings/options.ts';
import { SleepingClock } from '../../nodejs/time/sleeping-clock.ts';
import type { CliCommand } from '../command.ts';
import { databaseOption, nodeOptions, withClient } from '../connect.ts';
import { LockLog } from '../lock/lock-log.ts';
import { runLocked } from '../lock/run-locked.ts';
import { Interruption } from '../output/interruption.ts';

/** The shortest TTL of a lock. It leaves time for an election between the first attempt to renew the lock
 *  and its expiry. */
const TTL_MIN_MS = 1000;

export const command: CliCommand = {
  name: 'lock',
  group: 'tools',
  summary: 'Runs a command while holding a lock, so that it runs only once at a time.',
  usage: 'NAME [--ttl TIME] [--wait TIME] [--json] -- COMMAND [ARGUMENTS]',
  description: [
    'The lock is the key NAME. It is renewed while the command runs, and released after it. If this',
    'process or machine fails, the lock frees itself after --ttl.',
    'A command that hangs keeps the lock. For a time limit, run it with `timeout -s KILL 1h`.',
    'The command gets DKVS_LOCK_NAME and the fencing token, DKVS_LOCK_TOKEN, in its environment. Each',
    'holder has a higher token than all before it. A process that was suspended can continue for a',
    'moment after it has lost the lock, so pass the token along with writes to other systems, and let',
    'them refuse a token lower than one they have seen.',
    'If the lock is lost, the command and its children get SIGTERM, and SIGKILL after a fifth of --ttl.',
    'If this process is killed, so are they.',
    "The exit code is the command's, 128 plus the signal that killed it, or:",
    '  124  the lock was not acquired, and the command did not run',
    '  125  the lock was lost, and the command was stopped',
    '  126  the command could not be started',
    '  127  the command was not found',
    '--json reports every step on standard error, as objects with time, lock, kind and details.',
  ],
  examples: [
    'dkvs lock nightly-backup -- ./backup.sh',
    'dkvs lock deploy --wait 0 -- ./deploy.sh production',
    "dkvs lock report --ttl 30s -- sh -c 'make-report --token $DKVS_LOCK_TOKEN'",
  ],
  options: [
    option('ttl TIME', 'how long the lock outlives a holder that fails; at least 1s', '10s'),
    option('wait TIME', 'how long to wait for the lock; 0 tries once (default: until it is free)'),
    flag('json', 'report every step as JSON'),
    ...nodeOptions,
    databaseOption,
  ],
  takesBytes: true,
  async run({ settings, words }, io) {
    const [name, ...command] = words;
    if (name === undefined || name.length === 0) throw usageError('lock needs a name');
    if (command.length === 0) {
      throw usageError('lock needs a command to run', 'put it after `--`');
    }
    const options = {
      name,
      command,
      ttlMs: settings.duration('ttl', TTL_MIN_MS),
      waitMs: settings.has('wait') ? settings.duration('wait', 0) : Number.POSITIVE_INFINITY,
    };
    const log = new LockLog(io, Buffer.from(name as string), settings.flag('json'));
    const interruption = new Interruption(io);
    try {
      return await withClient(settings, io, (client) =>
        runLocked(options, client, new SleepingClock(), log, interruption.signal),
      );
    } finally {
      interruption.release();
    }
  },
};
