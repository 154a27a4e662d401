import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { byteString } from '../../src/base/bytes/bytes.ts';
import { Link } from '../../src/gateway/cluster/link.ts';
import { decode, stringsIn } from '../../src/gateway/cluster/replies.ts';
import { GATEWAY } from '../../src/sim/programs/gateway-host.ts';
import { slow } from '../amount.ts';
import { valuesIn } from '../protocol/raw-replies.ts';
import { show } from '../replica/world.ts';
import { ROOT } from '../structure/sources.ts';
import { GatewayWorld } from './gateway-world.ts';

/** The commands in a request, without the words that differ from run to run. */
function commandsIn(bytes: Uint8Array): string[] {
  const commands = valuesIn(bytes).map((request) => stringsIn(request).join(' '));
  return commands.map((one) =>
    one.replace(/\b[0-9a-f]{32}\b/, 's').replace(/^(GATEWAY (ATTACH|RESUME)) .*/, '$1 …'),
  );
}

test("a pipeline in a failover matches the transcript in the gateway's README", {
  skip: slow,
}, (t) => {
  const world = new GatewayWorld();
  // Over this link, the pipeline arrives in one piece.
  world.network.shapeAll(['program1', GATEWAY.host], { roundTripMs: 1, megabitsPerSecond: 1000 });
  const program = world.program('AUTH default any', 'SET n 0');
  const leader = world.leader!;
  const lines: string[] = [];
  const say = (who: string, what: string) => lines.push(`${who.padEnd(19)}${what}`);
  const { ask } = Link.prototype;
  t.mock.method(Link.prototype, 'ask', function (this: Link, ...args: Parameters<Link['ask']>) {
    const [bytes, count, onReply, ...rest] = args;
    if (byteString(bytes).includes('PROBE')) return ask.apply(this, args);
    const node = this.node.name === leader.member.name ? 'old' : 'new';
    const replies: string[] = [];
    for (const command of commandsIn(bytes)) say(`gateway → ${node}`, command);
    const record = (reply: Uint8Array) => {
      replies.push(show(decode(reply)).replace(/^\+STATE .*/, '+STATE …'));
      if (replies.length === count) say(`${node} → gateway`, replies.join('  '));
      onReply(reply);
    };
    return ask.call(this, bytes, count, record, ...rest);
  });

  const pipeline = ['GET n', 'INCR n', 'INCR n', 'GET n'];
  say('program → gateway', pipeline.join('  '));
  program.pipeline(...pipeline);
  world.doubt('INCR', 'applied');
  assert.equal(world.direct('GET n'), '$2');
  world.kill(leader);
  lines.push('(the old leader commits all four, and dies before its replies leave)');
  say('gateway → program', program.take(4).replaceAll(' ', '  '));

  const guide = readFileSync(join(ROOT, 'src/gateway/README.md'), 'utf8');
  assert.equal(`${lines.join('\n')}\n`, /^```text\n(program → .*?)^```/ms.exec(guide)?.[1]);
});
