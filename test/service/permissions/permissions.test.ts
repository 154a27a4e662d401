import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { slow } from '../../amount.ts';
import { ROOT } from '../../structure/sources.ts';
import { measure } from './measure.ts';
import { permissionsTable } from './table.ts';

const GOLDEN = join(ROOT, 'test', 'service', 'permissions', 'golden.md');

test('every user may do what golden.md says, which UPDATE_GOLDENS=1 rewrites', {
  skip: slow,
}, () => {
  const measured = permissionsTable(measure());
  if (process.env['UPDATE_GOLDENS'] === '1') writeFileSync(GOLDEN, measured);
  assert.equal(measured, readFileSync(GOLDEN, 'utf8'));
});
