import { test } from 'node:test';
import { writeRisingValues } from './rising-values.ts';

for (const [situation, fault, repair] of [
  ['frozen', 'freeze', 'continue'],
  ['cut off', 'cut-off', 'connect'],
  ['killed', 'kill', 'start'],
] as const) {
  test(`no key goes backwards while each node in turn is ${situation}`, () =>
    writeRisingValues(fault, repair, 3));
}
