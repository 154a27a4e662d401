import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { after, before, describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { nodeId } from '../../../src/base/log/ids.ts';
import { SharedLookup } from '../../../src/nodejs/network/lookup.ts';
import { NodeNetwork } from '../../../src/nodejs/network/network.ts';
import { NodeClock } from '../../../src/nodejs/time/clock.ts';
import type { Peers } from '../../../src/replica/peers/peers.ts';
import { slow } from '../../amount.ts';
import { freePorts } from '../../cli/ports.ts';
import { Directory, EventLog, startPeers, timeoutNow } from '../../replica/peer-world.ts';
import { Stopwatch } from '../../stopwatch.ts';
import { until } from '../host.ts';
import { membersAt } from './peer-ports.ts';

const N1 = nodeId(1);
const N2 = nodeId(2);

describe('node: peers in two processes', () => {
  const events = new EventLog();
  let ports: number[];
  let peers: Peers;
  let child: ChildProcess;

  const startChild = (startsBefore: number): void => {
    const script = fileURLToPath(new URL('./peer-child.js', import.meta.url));
    const args = [script, '2', ports.join(','), `${startsBefore}`];
    child = spawn(process.execPath, args, { stdio: ['ignore', 'ignore', 'inherit'] });
  };
  const line = (text: string) => until(() => events.lines.includes(text), text);

  before(async () => {
    const first = await freePorts(2);
    ports = [first, first + 1];
    startChild(0);
    const [member] = membersAt(ports);
    const host = {
      network: new NodeNetwork((error) => assert.fail(error)),
      clock: new NodeClock(),
    };
    peers = startPeers(host, member!, membersAt(ports), new Directory(1), events);
    peers.start({ host: '127.0.0.1', port: ports[0]! }, (error) => assert.equal(error, null));
    await line('connected n2 start 1');
  });

  after(() => {
    child.kill('SIGKILL');
    peers.close();
  });

  it('exchange messages', async () => {
    // The echo needs the connection in the other direction, which may open a moment later.
    await until(() => {
      peers.send(timeoutNow(N1, N2, 7));
      return events.messages.length > 0;
    }, 'the echo');
    assert.deepEqual(events.messages[0], timeoutNow(N2, N1, 7));
  });

  it('notice that the process of the other was killed', { skip: slow }, async () => {
    events.take();
    const watch = new Stopwatch();
    child.kill('SIGKILL');
    await line('gone n2 start 1');
    watch.stopWithin(700);
    assert.deepEqual(events.take(), ['disconnected n2', 'gone n2 start 1']);
  });

  it('find each other again after a restart', { skip: slow }, async () => {
    startChild(1);
    await line('connected n2 start 2');
    assert.deepEqual(events.take(), ['connected n2 start 2']);
  });

  it('notice that the other is suspended, and that it continues', { skip: slow }, async () => {
    const startMs = performance.now();
    const watch = new Stopwatch();
    child.kill('SIGSTOP');
    await line('disconnected n2');
    assert.ok(performance.now() - startMs > 700);
    watch.stopWithin(7000);
    child.kill('SIGCONT');
    await line('connected n2 start 2');
    assert.deepEqual(events.take(), ['disconnected n2', 'connected n2 start 2']);
  });
});

describe('node: a peer whose host name has no address', () => {
  it('is reported by name', async () => {
    const unknown = Object.assign(new Error('no address'), { code: 'ENOTFOUND' });
    const names = new SharedLookup((_name, _options, done) => done(unknown, []));
    const [self, peer] = membersAt([await freePorts(1), 9]);
    const members = [self!, { ...peer!, host: 'db-2.example' }];
    const events = new EventLog();
    const network = new NodeNetwork((error) => assert.fail(error), names);
    const host = { network, clock: new NodeClock() };
    const peers = startPeers(host, self!, members, new Directory(1), events);
    peers.start({ host: '127.0.0.1', port: self!.peerPort }, (error) => assert.equal(error, null));
    await until(() => events.notices.length > 0, 'a notice');
    peers.close();
    assert.match(events.notices[0]!, /host name of n2, db-2\.example, has no address/);
  });
});
