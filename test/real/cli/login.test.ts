import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { type Client, connect, ReplyError } from '../../../src/api/client.ts';
import { MessageStream } from '../../../src/client/messages/message-stream.ts';
import { until } from '../../until.ts';
import { Cluster } from '../cluster.ts';
import { spawnDkvs } from '../spawn-dkvs.ts';

const APP = { user: 'app', password: 'pw' };

describe('a cluster in which only users may work', () => {
  let cluster: Cluster;
  let nodes: readonly string[];
  let app: Client;

  before(async () => {
    cluster = await Cluster.start();
    nodes = cluster.addresses;
    const told = async (line: string) => await cluster.client.command(line.split(' '));
    await told('ACL SETUSER app on >pw ~app:* &* +@all -@admin -@dangerous');
    await told('ACL SETUSER admin on >pw allkeys allchannels allcommands');
    await told('ACL SETUSER keeper on >pw allkeys +backup +status +dbsize');
    // The helpers of the tests ask for the status without a login.
    await told('ACL SETUSER default -@all +status');
    app = connect(nodes, { ...APP, deadlineMs: 120_000 });
  });
  after(async () => {
    app?.close();
    await cluster?.close();
  });

  const dkvs = (...args: string[]) =>
    spawnDkvs(args, { env: { DKVS_CONNECT: nodes.join(','), DKVS_PASSWORD: 'pw' } });

  it('refuses a wrong password long before the deadline', async () => {
    const client = connect(nodes, { user: 'app', password: 'wrong', deadlineMs: 600_000 });
    await assert.rejects(client.command(['GET', 'app:a']), (error) => {
      return error instanceof ReplyError && error.replyCode === 'WRONGPASS';
    });
    client.close();
  });

  it('backs up for a user with the right to it', async () => {
    const file = join(cluster.directory, 'backup');
    const refused = await dkvs('backup', file, '--user=app');
    assert.equal(refused.code, 7);
    assert.match(refused.err, /^dkvs: NOPERM .*\n.*--user/);
    assert.deepEqual((await dkvs('backup', file, '--user=keeper', '--json')).code, 0);
  });

  it('serves the same client after the leader was killed, with its changes', async () => {
    const changes = app.changes('app:', { from: await app.nextRevision() });
    await app.command(['SET', 'app:a', '1']);
    const next = async () => Buffer.from((await changes.next()).value!.value!).toString();
    assert.equal(await next(), '1');
    const leader = await cluster.leader();
    await cluster.kill(leader);
    await cluster.leader(cluster.others(leader));
    await app.command(['SET', 'app:a', '2']);
    assert.equal(await next(), '2');
    await assert.rejects(app.command(['GET', 'other']), /^ReplyError: NOPERM/);
    await cluster.start(leader);
    await cluster.caughtUp([leader]);
    await changes.return(undefined);
  });

  it('sends messages to subscribers that have logged in', async () => {
    const [member] = cluster.members;
    const heard: string[] = [];
    const lines = [app, cluster.client].map((client) => {
      const line = client.lineTo(member!);
      const subscribed = (refusal: string | null) =>
        heard.push(refusal === null ? 'subscribed' : refusal.slice(0, 6));
      const stream: MessageStream = new MessageStream(line, {
        ready: () => stream.add('news', false, subscribed),
        message: ({ text }) => heard.push(Buffer.from(text).toString()),
        ended: (end) => heard.push(JSON.stringify(end)),
      });
      return line;
    });
    const hears = (count: number) =>
      until(
        () => heard.length === count || null,
        () => `${count} events, not ${heard}`,
      );
    await hears(2);
    await app.command(['PUBLISH', 'news', 'hello']);
    await hears(3);
    assert.deepEqual(heard.sort(), ['NOPERM', 'hello', 'subscribed']);
    for (const line of lines) line.close();
  });
});
