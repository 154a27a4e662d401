import { byteString, concatBytes } from '../../base/bytes/bytes.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { scanAll } from './listing-scenarios.ts';
import type { Command, Operator, Pause } from './operator.ts';

/**
 * A client scenario is a sequence of commands that depend on earlier replies. It is a generator that
 * yields each command and is resumed with the reply. `Operator` runs it (operator.ts).
 */
export type ClientScenario = Generator<Command | Pause, void, RespValue>;

/**
 * The scenarios of a cluster's operator. Adding one changes the runs of all seeds. The scenarios of
 * applications are in feature-scenarios.ts.
 */
export const SCENARIOS: readonly ((operator: Operator) => ClientScenario)[] = [
  scanAll,
  wait,
  backup,
];

/** How long to wait for a reply during a backup. The node may have to write a snapshot first. */
const BACKUP_REPLY_MS = 15_000;
const REPLY_MS = 2000;

/** Writes a key, and sends WAIT for one other node or for all of them. */
function* wait(operator: Operator): ClientScenario {
  const args = yield* operator.write('waited');
  const node = operator.leader;
  const wanted = operator.random.chance(0.5) ? 1 : operator.nodes.length - 1;
  const reply = yield { node, args: ['WAIT', `${wanted}`, '500'], withinMs: REPLY_MS };
  if (reply.kind !== 'integer') return;
  operator.observer.waited({ args, node, holders: Number(reply.value) });
}

/**
 * The commands of `dkvs backup`: the leader names a point in the log, and any node sends a snapshot
 * that covers it.
 */
function* backup(operator: Operator): ClientScenario {
  const args = yield* operator.write('backed-up');
  const point = yield { node: operator.leader, args: ['BACKUP', 'POINT'], withinMs: REPLY_MS };
  if (point.kind !== 'integer') return;
  const node = operator.random.below(operator.nodes.length);
  const command = (...words: string[]): Command => {
    return { node, args: ['BACKUP', ...words], withinMs: BACKUP_REPLY_MS };
  };
  const { host } = operator.nodes[node]!;
  operator.observer.backupBegins(host);
  const begun = yield command('BEGIN', 'AFTER', String(point.value));
  if (begun.kind !== 'array') return;
  const [, , , , , id, , bytes] = begun.items.map(textOf);
  const chunks: Uint8Array[] = [];
  for (let offset = 0; offset < Number(bytes);) {
    const chunk = yield command('READ', id!, String(offset));
    if (chunk.kind !== 'bulk') return;
    chunks.push(chunk.bytes);
    offset += chunk.bytes.length;
  }
  operator.observer.backedUp({ args, node, bytes: concatBytes(chunks) });
  const ended = yield command('END', id!);
  if (ended.kind === 'simple') operator.observer.backupEnded(host);
}

function textOf(value: RespValue | undefined): string {
  if (value?.kind === 'bulk') return byteString(value.bytes);
  if (value?.kind === 'integer') return String(value.value);
  throw new Error(`expected a text or a number, got ${value?.kind}`);
}
