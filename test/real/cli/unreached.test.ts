import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { it } from 'node:test';
import { until } from '../../until.ts';
import { Operator } from '../operator.ts';

const tlsIn = (directory: string): string =>
  `--tls-ca ${directory}/ca.pem --tls-cert ${directory}/node.pem --tls-key ${directory}/node-key.pem`;

it('a new member whose certificate is for another host is ready once it has a right one', async () => {
  const operator = await Operator.create();
  const at = (n: number) => operator.address(n);
  try {
    await operator.run('dkvs certificates tls --hosts 127.0.0.1');
    cpSync(join(operator.directory, 'tls'), join(operator.directory, 'wrong'), { recursive: true });
    await operator.run('dkvs certificates wrong --hosts other.example');
    const first = await operator.serve(
      `dkvs serve --name n1 --cluster n1=${at(1)} --data n1 ${tlsIn('tls')}`,
    );
    const second = `dkvs serve --name n2 --address ${at(2)} --join ${at(1)} --data n2`;
    const unreached = operator.type(`${second} ${tlsIn('wrong')}`);
    await unreached.prints(
      /"unreached".*n1, the leader, can't connect to it at .* another host name/,
    );
    assert.doesNotMatch(unreached.output, /^ready/m);
    await first.prints(/No connection to n2 .* another host name/);
    await unreached.end('SIGTERM');

    await operator.serve(`${second} ${tlsIn('tls')}`);
    let seen = '';
    const hasVote = async () => {
      seen = await operator.run(`dkvs member list --connect ${at(1)} --tls-ca tls/ca.pem`);
      return /n2 .* voter/.test(seen) || null;
    };
    await until(hasVote, () => `the vote of n2:\n${seen}`);
  } finally {
    await operator.close();
  }
});
