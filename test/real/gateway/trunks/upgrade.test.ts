import assert from 'node:assert/strict';
import { test } from 'node:test';
import { commitOf } from '../../../releases.ts';
import { missingFile } from '../../../tools.ts';
import { until } from '../../../until.ts';
import { withCluster } from '../../cluster.ts';
import { connectionsTo } from '../../connections.ts';
import { DKVS } from '../../program.ts';
import { buildRelease, missingRelease } from '../../upgrade-build.ts';
import { Load } from '../faults/load.ts';
import { NODE_LIBRARIES } from '../faults/users.ts';
import { startGateway } from '../gateway-program.ts';
import { Audience } from './audience.ts';

/** The only release whose gateway has a connection for each link. */
const RELEASE = commitOf('0.14');

for (const build of ['0.14', 'this build'] as const) {
  test(`a gateway of ${build} serves each command and message once while nodes of 0.14 are upgraded`, {
    skip: missingRelease(RELEASE) || missingFile('/proc/self'),
  }, async () => {
    const old = await buildRelease(RELEASE);
    const upgraded = new Set<string>();
    await withCluster({ program: (name) => (upgraded.has(name) ? DKVS : old) }, async (cluster) => {
      const { addresses, names, standalonePort } = cluster;
      const gateway = await startGateway(
        addresses,
        standalonePort,
        [],
        build === '0.14' ? old : DKVS,
      );
      const load = new Load();
      const audience = new Audience(standalonePort);
      const originOf = (name: string) => `${name} of ${upgraded.has(name) ? 'this build' : '0.14'}`;
      const connections = (name: string) =>
        connectionsTo(gateway.process.pid!, cluster.member(name).port);
      /** The node leads, so that it has the links of all clients. */
      const serveAt = async (name: string) => {
        await cluster.makeLeader(name);
        const hasTrunk = upgraded.has(name) && build !== '0.14';
        await load.continues();
        await until(
          () => (hasTrunk ? connections(name) === 1 : connections(name) > 10),
          () => `${name} has ${connections(name)} connections of the gateway`,
        );
        await load.verdict();
        await audience.join(originOf(name));
        await audience.verify();
      };
      /** Subscribers can't leave a node of 0.14. A gateway of 0.14 keeps them at any follower. */
      const restart = async (name: string, how: 'kill' | 'stop') => {
        const stranded = upgraded.has(name) ? null : originOf(name);
        await cluster[how](name);
        upgraded.add(name);
        await cluster.start(name);
        await cluster.caughtUp();
        await audience.verify((origin) => build === '0.14' || origin === stranded);
      };
      try {
        await load.start(NODE_LIBRARIES, new URL(`redis://127.0.0.1:${standalonePort}`));
        // These subscribers stay at a follower of 0.14 while the other nodes are upgraded.
        await serveAt(names.at(-1)!);
        for (const [at, name] of names.entries()) {
          await serveAt(name);
          await restart(name, at === 1 ? 'kill' : 'stop');
          await serveAt(name);
        }
        await cluster.levelRaised();
        await serveAt(names[0]!);
        await restart(names[0]!, 'kill');
        await serveAt(names[1]!);
        assert.equal(gateway.hasEnded, false);
      } finally {
        audience.close();
        await load.close();
        await gateway.end('SIGKILL');
      }
    });
  });
}
