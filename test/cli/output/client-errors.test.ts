import assert from 'node:assert/strict';
import { it } from 'node:test';
import { asCliError } from '../../../src/cli/output/client-errors.ts';
import { ReplyError } from '../../../src/client/errors.ts';
import type { CliError } from '../../../src/nodejs/exit.ts';
import { onlyDatabase, otherDatabase } from '../../../src/protocol/errors.ts';

it('a refused database comes with its remedy', () => {
  for (const { text } of [onlyDatabase, otherDatabase])
    assert.match((asCliError(new ReplyError(text)) as CliError).hint, /config set databases 16/);
});
