import { connect } from '../../../src/api/client.ts';
import { PATIENCE_MS, until } from '../../until.ts';
import { DKVS, Program } from '../program.ts';
import { type Acknowledged, FILLER } from './guest.ts';

/**
 * Starts a node on a copy of the guest's data directory. It runs on the host, which is much faster.
 * @returns a sentence for each loss, or for a start that refuses or finds corruption
 */
export async function lossesIn(
  data: string,
  port: number,
  acknowledged: Acknowledged,
): Promise<string[]> {
  const address = `127.0.0.1:${port}`;
  const node = new Program([
    ...DKVS,
    'serve',
    '--name=n1',
    `--cluster=n1=${address}`,
    `--data=${data}`,
  ]);
  const client = connect([address], { deadlineMs: PATIENCE_MS });
  const isCorrupt = () => /suspect|corrupt/.test(node.stderr);
  try {
    await until(
      () => node.hasEnded || isCorrupt() || node.stdout.includes('ready'),
      () => 'the start of the node',
    );
    if (node.hasEnded) return [`the node refuses to start: ${node.stderr}`];
    if (isCorrupt()) return [`the node finds corruption: ${node.stderr}`];
    await client.command(['SET', 'serves', 'yes']);
    const losses: string[] = [];
    for (const [key, number] of Object.entries(acknowledged)) {
      const reply = await client.command(['GET', key]);
      const value = reply.kind === 'bulk' ? Buffer.from(reply.bytes).toString() : '0';
      const found = Number.parseInt(value, 10);
      if (!(found >= number)) losses.push(`${key} is ${found}, but ${number} was acknowledged`);
      else if (key !== 'count' && value !== `${found}\n${FILLER}`) losses.push(`${key} is corrupt`);
    }
    return losses;
  } finally {
    client.close();
    await node.end('SIGKILL');
  }
}
