import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { it } from 'node:test';
import { clusterOf, logOf, MemberDirectory } from '../backup/member-directory.ts';
import { page } from '../structure/documents.ts';
import { runDkvs } from './run-dkvs.ts';

it('the commands on the page "Failures" find a corrupt log, and accept it', async (t) => {
  const root = mkdtempSync(join(tmpdir(), 'dkvs-failures-'));
  t.after(() => rmSync(root, { recursive: true }));
  const member = new MemberDirectory(1);
  for (const entry of logOf(clusterOf(3), '1:a=intact 1:b=broken 1:c=later')) member.write([entry]);
  const directory = member.saveBelow(root, 'n1');
  const segment = join(directory, 'wal-0000000001');
  const bytes = readFileSync(segment);
  bytes[bytes.indexOf('broken')]! ^= 1;
  writeFileSync(segment, bytes);

  const scripts = page('docs/operating/failures.md').blocks.filter((one) => one.language === 'sh');
  const results: string[] = [];
  for (const line of scripts.flatMap(({ lines }) => lines)) {
    const { code, out, err } = await runDkvs(
      line.replace('/var/lib/dkvs', directory).split(' ').slice(1),
    );
    results.push(`${code} ${out}${err}`);
  }
  assert.equal(results.length, 2);
  assert.match(results[0]!, /^1 .*corrupt: wal-0000000001/s);
  assert.match(results[1]!, /^0 accepted: n1 is a full member again, with its log up to entry 2/);
});
