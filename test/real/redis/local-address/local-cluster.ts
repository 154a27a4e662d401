import assert from 'node:assert/strict';
import { TOKEN_HEADER } from '../../../../src/page/delivery.ts';
import type { NodeAction } from '../../../../src/page/live-cluster.ts';
import { fetchWhole } from '../../../fetch-whole.ts';
import type { Operator } from '../../operator.ts';
import { STEADY_MS } from '../../timing.ts';

/** Starts `dkvs cluster`. DKVS_ELECTION_TIMEOUT=300ms gives it the usual timing. */
export async function startLocalCluster(operator: Operator, electionTimeoutMs = STEADY_MS) {
  const port = Number(operator.address(0).split(':')[1]);
  const cluster = operator.type(
    `export DKVS_ELECTION_TIMEOUT=\${DKVS_ELECTION_TIMEOUT:-${electionTimeoutMs}ms}
    dkvs cluster --port ${port} --http=${port + 5}`,
  );
  await cluster.prints(/Ctrl-C/);
  const page = new URL(/http:\S+/.exec(cluster.stdout)![0]);
  return { cluster, page, url: new URL(/redis:\S+/.exec(cluster.stdout)![0]) };
}

/** Presses a button of the live page. */
export async function press({ hash, origin }: URL, action: NodeAction, name: string) {
  const headers = { origin, connection: 'close', [TOKEN_HEADER]: hash.slice(1) };
  const reply = await fetchWhole(`${origin}/nodes/${name}/${action}`, { method: 'POST', headers });
  assert.equal(reply.status, 204);
}
