import { byteString } from '../../base/bytes/bytes.ts';
import { revision } from '../../base/log/ids.ts';
import type { Change, ChangeKind } from '../../kv/changes/history.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { pick } from '../pick.ts';
import type { ClientScenario } from './client-scenarios.ts';
import type { Operator } from './operator.ts';

const REPLIES = 12;
const BLOCK_MS = 200;
const REPLY_MS = 1000;

/** Follows the change feed of all keys with a prefix, and often continues on another node. */
export function* followChanges(operator: Operator): ClientScenario {
  const { nodes, observer, random } = operator;
  const prefix = pick(random, ['', 'r', 's', '{account.']);
  const count = pick(random, ['1', '5', '100']);
  let node = random.below(nodes.length);
  // Only a few clients start at revision 1, because simulated nodes keep a short history of changes.
  let from = random.chance(0.1) ? '1' : 'NOW';
  for (let i = 0; i < REPLIES; i++) {
    const options = ['COUNT', count, 'BLOCK', `${from === 'NOW' ? 1 : BLOCK_MS}`];
    const args = ['CHANGES', prefix, 'FROM', from, ...options];
    const reply = yield { node, args, withinMs: REPLY_MS };
    const [, begin] = /^TOOOLD .* FROM (\d+)$/.exec(reply.kind === 'error' ? reply.text : '') ?? [];
    const [next, items] = reply.kind === 'array' ? reply.items : [];
    if (begin !== undefined) {
      // TOOOLD for NOW only means that the node has installed a snapshot while it handled the request.
      if (from !== 'NOW') observer.changesLost({ from: Number(from), begin: Number(begin) });
      from = begin;
    } else if (next?.kind === 'integer' && items?.kind === 'array') {
      const read = { prefix, next: Number(next.value), changes: items.items.map(changeOf) };
      if (from !== 'NOW') observer.changesRead({ ...read, from: Number(from) });
      from = `${read.next}`;
    }
    if (reply.kind === 'error' || random.chance(0.3)) node = random.below(nodes.length);
  }
}

function changeOf(item: RespValue): Change {
  const [at, kind, key, value] = item.kind === 'array' ? item.items : [];
  return {
    revision: revision(at?.kind === 'integer' ? Number(at.value) : 0),
    kind: textOf(kind) as ChangeKind,
    key: textOf(key) ?? '',
    value: textOf(value),
  };
}

const textOf = (item: RespValue | undefined): string | null =>
  item?.kind === 'bulk' ? byteString(item.bytes) : null;
