import type { TestContext } from 'node:test';
import type { ChainedCommand } from '../../src/client/requests/chain.ts';
import { Write } from '../../src/client/requests/write.ts';
import { asOrderedId, formatSessionId, parseSessionId } from '../../src/kv/sessions/session-id.ts';

/**
 * Lets a real node refuse single commands with TRYAGAIN, as it does under pressure. The command travels
 * with a number that is far ahead in an ordered session, so it isn't applied, and its own number stays
 * unused.
 * @param kind the class of the commands that may be refused
 */
export function refuseAtRandom(
  t: TestContext,
  isRefused: () => boolean,
  kind: typeof Write | typeof ChainedCommand,
) {
  const { words } = Write.prototype;
  let count = 0;
  const { mock } = t.mock.method(Write.prototype, 'words', function (this: Write) {
    const sent = words.call(this);
    if (!(this instanceof kind) || sent[0] !== 'ONCE' || !isRefused()) return sent;
    count++;
    const id = asOrderedId(parseSessionId(Buffer.from(sent[1]!))!);
    return ['ONCE', formatSessionId(id), '1000000000', 'ACK', '0', 'GET', 'refused'];
  });
  return { count: () => count, restore: () => mock.restore() };
}
