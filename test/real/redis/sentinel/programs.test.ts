import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { missingFile, missingTool } from '../../../tools.ts';
import { killGroup, startInGroup } from './programs.ts';

const skip = missingTool('perl', 'sleep') || missingFile('/proc/self');
/** Its child keeps the output open, so it hasn't ended until both have. */
const startParent = () => startInGroup(['sh', '-c', 'sleep 9999 & echo started; wait'], tmpdir());
const sessionOf = (pid: number) =>
  readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ').at(-1)!.split(' ')[3];

test('a client shares the session of its test, and ends with its children', { skip }, async (t) => {
  const client = startParent();
  t.after(() => killGroup(client));
  await client.prints(/started/);
  assert.equal(sessionOf(client.process.pid!), sessionOf(process.pid));
});

test('a client can be killed before it has its group', { skip }, () => killGroup(startParent()));
