import { createHash, type Hash } from 'node:crypto';
import { replay } from '../../src/backup/replay/replay.ts';
import { byteString } from '../../src/base/bytes/bytes.ts';
import { withStoredData } from '../../src/cli/sources/paths.ts';
import { encodeParts } from '../../src/kv/snapshot/state-parts.ts';
import type { StateMachine } from '../../src/kv/state-machine.ts';
import { RespWriter } from '../../src/protocol/resp/reply-writer.ts';
import { FakeIo } from '../cli/fake-io.ts';
import { TestMachine } from '../kv/test-machine.ts';
import type { Answer } from './fixture.ts';

/** The state at the end of a backup, an archive or data directories, as `dkvs export` reads it. */
export function stateIn(...paths: readonly string[]): Promise<StateMachine> {
  return withStoredData(
    paths,
    { command: 'other', needsLog: false },
    new FakeIo(),
    async (data) => {
      const { machine } = await replay(data.source, { until: { kind: 'end' } });
      while (machine.arrange(Number.MAX_SAFE_INTEGER));
      return machine;
    },
  );
}

/** The hash of all keys, and the other parts of a snapshot, such as sessions and the change feed. */
export function digestOf(machine: StateMachine) {
  // The change feed is several parts with one tag. Where it is split depends on the node's buffers.
  const hashes = new Map<number, Hash>();
  for (const { tag, bytes } of encodeParts(machine['state'].parts))
    hashes.set(tag, (hashes.get(tag) ?? createHash('sha1')).update(bytes));
  const parts = [...hashes].map(([tag, hash]) => ({ tag, sha: hash.digest('hex') }));
  return { hash: machine.hash(), parts };
}

/** What this build answers to the same requests. The state's clock stays at its last entry. */
export function answersOf(machine: StateMachine, asked: readonly Answer[]): Answer[] {
  const kv = new TestMachine({}, machine);
  kv.clockMs = machine.clockMs;
  if (machine.users.changes > 0) kv.user = 'default';
  return asked.map(({ database, request }) => {
    kv.database = database;
    const writer = new RespWriter();
    writer.write(kv.runWords(request));
    let reply = '';
    while (writer.length > 0) reply += byteString(writer.take());
    return { database, request, reply };
  });
}
