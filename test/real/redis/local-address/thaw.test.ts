import { test } from 'node:test';
import { writeRisingValues } from './rising-values.ts';

test("no key goes backwards when the clients' frozen node continues", () =>
  writeRisingValues('freeze', 'continue', 1));
