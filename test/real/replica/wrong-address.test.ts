import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { until } from '../../until.ts';
import { Operator } from '../operator.ts';

const MEMBERS = [1, 2, 3];

describe('a running leader that is moved to an address where nothing listens', () => {
  let operator: Operator;
  let right: string;
  let wrong: string;
  let warning: string;

  const dkvs = (words: string): Promise<string> =>
    operator.run(`dkvs ${words} --connect ${MEMBERS.map((n) => operator.address(n)).join(',')}`);

  const statusShows = (row: RegExp): Promise<string> =>
    until(
      async () => {
        const status = await dkvs('status');
        return row.test(status) ? status : null;
      },
      () => `${row} in the status`,
    );

  before(async () => {
    operator = await Operator.create();
    [right, wrong] = [operator.address(3), operator.address(4)];
    const list = MEMBERS.map((n) => `n${n}=${operator.address(n)}`).join(',');
    await Promise.all(
      MEMBERS.map((n) => operator.serve(`dkvs serve --name n${n} --cluster ${list} --data n${n}`)),
    );
    await dkvs('set a 1');
    await until(
      async () => /n3 is the leader/.test(await dkvs('transfer n3')),
      () => 'n3 to lead',
    );
    warning = await dkvs(`member move n3=${wrong}`);
  });
  after(() => operator.close());

  it('causes a warning', () => {
    assert.ok(warning.includes(`warning: n3 doesn't answer at ${wrong}`), warning);
  });

  it('is not shown as healthy', async () => {
    const status = await statusShows(new RegExp(`^n3 +${wrong} `, 'm'));
    assert.match(status, /^n3 .* leader .* address unreachable$/m);
    assert.ok(status.includes(`n3 answers at ${right}, but not at its address ${wrong}`), status);
    const members = (await dkvs('status --json')).trim().split('\n');
    const places = members.map((line) => JSON.parse(line).answersAt);
    assert.deepEqual(places, [null, null, right]);
  });

  it('does not prevent a backup', async () => {
    assert.match(await dkvs('backup b --node n3'), /^b: 1 key/);
  });

  it('is moved back by the command in the warning', async () => {
    const [, words] = /dkvs (member move \S+)$/m.exec(warning) ?? assert.fail(warning);
    assert.doesNotMatch(await dkvs(words!), /warning|dkvs:/);
    await statusShows(new RegExp(`^n3 +${right} .* ok$`, 'm'));
  });
});
