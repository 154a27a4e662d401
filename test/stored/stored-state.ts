import { createHash } from 'node:crypto';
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

/** The hash of all keys, and the rest of a snapshot, such as sessions and the change feed. */
export const digestOf = (machine: StateMachine) => ({
  hash: machine.hash(),
  parts: encodeParts(machine['state'].parts).map(({ tag, bytes }) => ({
    tag,
    sha: createHash('sha1').update(bytes).digest('hex'),
  })),
});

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
