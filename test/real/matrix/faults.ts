import { sleep } from '../../until.ts';
import type { Site } from './site.ts';

/**
 * Keeps a fault for some time, and then finds out which clients are served in spite of it.
 * @param settleMs how long clients and the load balancer get to notice the fault
 */
type Hold = (settleMs: number) => Promise<void>;

/** An election, and three failed health checks. */
const NOTICED_MS = 6000;

/** What happens to a cluster: the columns of the matrix. Each begins with n1 as the leader, because
 *  clients list it first. */
export const FAULTS: Readonly<Record<string, (site: Site, hold: Hold) => Promise<void>>> = {
  async 'killed leader'({ cluster }, hold) {
    await cluster.kill('n1');
    await hold(2000);
    await cluster.start('n1');
  },

  async transfer({ cluster }, hold) {
    for (const name of ['n2', 'n3', 'n1', 'n2']) {
      await cluster.makeLeader(name);
      await sleep(500);
    }
    await hold(0);
  },

  async 'rolling restart'(site, hold) {
    const { cluster } = site;
    site.loadsSlowly.add('n1');
    for (const name of cluster.names) {
      await cluster.stop(name);
      await Promise.all([cluster.start(name), name === 'n1' && hold(NOTICED_MS)]);
      await site.isWhole();
      await sleep(1500);
    }
  },

  async 'frozen leader'({ cluster }, hold) {
    cluster.freeze('n1');
    await hold(NOTICED_MS);
    cluster.thaw('n1');
  },

  // Each node has its turn, because a client may be connected to any.
  async 'node cut off'(site, hold) {
    for (const name of site.cluster.names) {
      site.cluster.cutOff(name);
      await hold(NOTICED_MS);
      site.cluster.reconnect(name);
      await site.isWhole();
    }
  },

  // Longer than a node waits for an ordinary reply, and shorter than it waits for a late one.
  async 'short stall'({ cluster }, hold) {
    for (const name of ['n2', 'n3']) cluster.freeze(name);
    await hold(0);
    for (const name of ['n2', 'n3']) cluster.thaw(name);
  },

  async 'no majority'({ cluster }, hold) {
    await Promise.all([cluster.kill('n2'), cluster.kill('n3')]);
    await hold(10_000);
    await cluster.startAll();
  },
};

/** The faults in which the clients' own node dies or freezes, so that they may send a write again. */
export const LOSES_REPLIES: ReadonlySet<string> = new Set(['killed leader', 'frozen leader']);

/** The faults in which the clients' own node fails. */
export const FAILS_OWN_NODE: ReadonlySet<string> = new Set([...LOSES_REPLIES, 'node cut off']);
