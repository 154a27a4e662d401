import assert from 'node:assert/strict';
import { bytesOf, concatBytes } from '../../../src/base/bytes/bytes.ts';
import type { Limits } from '../../../src/base/limits.ts';
import { Gateway } from '../../../src/gateway/gateway.ts';
import type { LogLine } from '../../../src/platform/log.ts';
import { encodeRequest } from '../../../src/protocol/resp/request-writer.ts';
import { SimClock } from '../../../src/sim/platform/clock.ts';
import { SimProcess } from '../../../src/sim/platform/process.ts';
import { identityAt } from '../../../src/sim/programs/gateway-host.ts';
import { LendingNetwork } from '../../replica/lending-network.ts';
import { type Node, type SimClient, smallLimits, World } from '../../replica/world.ts';

const PLACE = { host: 'gateway', port: 6379 };

export type Words = readonly string[];

export const encode = (requests: readonly Words[]): Uint8Array =>
  concatBytes(requests.map((words) => encodeRequest(words.map(bytesOf))));

/** A cluster in memory that looks like one Redis: through a gateway, or at a `standalone` leader. */
export class Front extends World {
  readonly gateway: Gateway | null = null;
  readonly logs: LogLine[] = [];

  constructor(way: 'gateway' | 'node', limits: Partial<Limits> = {}) {
    super(1, 3, { ...smallLimits, ...limits });
    this.follower = way === 'node' ? 'standalone' : 'redirect';
    this.startAll();
    this.elect();
    this.upgraded();
    if (way === 'gateway') {
      const process = new SimProcess(this.scheduler);
      const network = new LendingNetwork(this.network.attach(PLACE.host, process));
      const gateway = new Gateway({
        identity: identityAt(PLACE),
        nodes: this.members,
        network,
        clock: new SimClock(this.scheduler, process),
        random: this.scheduler.random.fork(),
        log: (line) => this.logs.push(line),
        onBug: (error) => {
          throw error;
        },
        limits: this.limits,
      });
      network.listen(PLACE, gateway.accept, () => gateway.start());
      this.gateway = gateway;
    }
    this.run(300);
  }

  connect(): SimClient {
    const client = this.client(this.gateway === null ? this.leader! : ({ place: PLACE } as Node));
    client.heard = '';
    return client;
  }

  /** Sends the bytes on a new connection, closes its sending side, and returns all that comes back. */
  pipe(chunks: readonly Uint8Array[]): string {
    const client = this.connect();
    for (const chunk of chunks) {
      client.raw(chunk);
      this.run(0.3);
    }
    client.end();
    this.until(() => client.closed, 20_000);
    return client.heard!;
  }

  breakLinks(): void {
    this.network.breakOff(PLACE.host, this.leader!.place.host, () => true);
  }

  /** Checks that the gateway has met no bug, and holds nothing once its clients have left. */
  assertClean(): void {
    this.run(3000);
    assert.deepEqual(
      this.logs.filter(({ level }) => level === 'error'),
      [],
    );
    const { bufferedBytes, connections, waitingCommands } = this.gateway!.stats;
    assert.deepEqual([bufferedBytes, connections, waitingCommands], [0, 0, 0]);
    for (const { replica } of this.nodes) assert.ok(replica !== null);
  }
}
