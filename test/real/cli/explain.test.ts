import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { type MeasuredExplanation, measure } from '../../../src/cli/explain/measured-command.ts';
import { withCluster } from '../cluster.ts';
import type { Command } from '../program.ts';
import { SLOW_SYNC_MS } from '../slow-sync.ts';

const SLOW_DKVS: Command = [
  process.execPath,
  fileURLToPath(new URL('../slow-disk.js', import.meta.url)),
];
const COMMANDS = 31;

function medianOf(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1]!;
}

describe('EXPLAIN', () => {
  // The other processes of the machine take some of the time, too. With a slow disk, that is little.
  it('adds up to what the client measures, within 5 %, and finds the slow disk', async () => {
    await withCluster({ program: () => SLOW_DKVS }, async (cluster) => {
      const commands: MeasuredExplanation[] = [];
      for (let i = 0; i < COMMANDS; i++) {
        commands.push(await measure(cluster.client, ['SET', `k${i}`, 'v'], 120_000));
      }
      const shares = commands.map(({ clientUs, explainUs, pingUs, totalUs }) => {
        return (totalUs + pingUs! + explainUs) / clientUs;
      });
      const share = medianOf(shares);
      assert.ok(share > 0.95 && share < 1.05, `${share}`);
      const diskMs = commands.map(({ steps }) => {
        const disk = steps.find(({ counts, name }) => counts && name === 'disk');
        return (disk!.toUs - disk!.fromUs) / 1000;
      });
      assert.ok(medianOf(diskMs) >= SLOW_SYNC_MS - 1, `${medianOf(diskMs)} ms`);
    });
  });
});
