import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { slow } from '../amount.ts';
import { ScriptMutator } from './mutated-scripts.ts';
import { evaluate } from './scripts.ts';

const SCRIPTS = 5000;
const limits = { stepsMax: 50_000, allocatedBytesMax: 2 ** 22 };

/** A bug would throw something else than an error of Lua, or run beyond the limits. */
describe('any script ends with a reply', () => {
  it('if a few of its words are wrong', { skip: slow }, () => {
    const mutator = new ScriptMutator(1);
    let ran = 0;
    for (let i = 0; i < SCRIPTS; i++) {
      const reply = evaluate(mutator.mutated(), { limits });
      if (reply.kind !== 'error' || !reply.text.startsWith('ERR Error compiling')) ran++;
    }
    assert.ok(ran > SCRIPTS / 10, `${ran} scripts ran`);
  });

  it('if it is random tokens or bytes', { skip: slow }, () => {
    const mutator = new ScriptMutator(2);
    for (let i = 0; i < SCRIPTS; i++) {
      evaluate(mutator.tokens(), { limits });
      evaluate(mutator.bytes(), { limits });
    }
  });
});
