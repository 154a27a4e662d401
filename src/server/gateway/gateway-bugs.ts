import { appendFileSync } from 'node:fs';
import type { Log } from '../../platform/log.ts';

/** Only the test runner sets this variable. A test fails if the file that it names appears. */
export const BUG_FILE_VARIABLE = 'DKVS_TEST_GATEWAY_BUGS';

/** Reports an exception, after which a gateway has closed one client and continues. */
export function reportBug(log: Log, { stack }: Error): void {
  log({
    level: 'error',
    event: 'gateway-bug',
    message: `Closed the connection of a client, because of a bug in DKVS: ${stack}`,
    fields: {},
    change: { about: 'gateway-bug', state: `${stack}` },
  });
  const file = process.env[BUG_FILE_VARIABLE];
  if (file !== undefined) appendFileSync(file, `${stack}\n\n`);
}
