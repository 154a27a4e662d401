import type { Prng } from '../../base/prng.ts';
import { segmentIdOf } from '../../storage/log/segment.ts';
import {
  isSnapshotLeftover,
  SNAPSHOT_NEXT_NAME,
  snapshotIndexOf,
} from '../../storage/snapshot/snapshot-file.ts';
import { SLOT_NAMES } from '../../storage/state/hard-state.ts';
import { pick } from '../pick.ts';
import type { DiskOperation } from '../platform/disk.ts';
import type { SimServer } from '../server.ts';
import { corruptLog, corruptSnapshotFile, inflict } from './damage.ts';
import type { Fault, FaultWorld } from './fault.ts';
import {
  cutOff,
  demandServingLeader,
  isLeaderBut,
  isThis,
  once,
  rejoin,
  restart,
} from './scenario-steps.ts';

// Scenarios around snapshots: something happens while a follower receives or installs one.

/** How long a follower is isolated: enough for the leader to take two snapshots and truncate its log. */
export const AWAY_MS = 3000;
/** A shorter time of isolation. It often makes a follower need a snapshot too, and ends while clients
 *  still wait for their replies. */
const SHORTLY_AWAY_MS = 1300;
/** How many disk operations it takes to write the hard state and reset the log. */
const RESET_OPERATIONS = 14;
/** Long enough to reset the log durably on a good disk. */
const RESET_MS = 50;
/** Long enough to send and install a snapshot. */
const INSTALL_MS = 1000;
/** How long a node with much data needs to replay its log. */
const LOAD_MS = 4000;
/** Long enough for a node that has restarted to follow the leader again. */
const RESTART_MS = 700;
/** Long enough to transfer the leadership, or for several elections, but not to load much data. */
const SERVE_MS = 1500;
/** Long enough to acknowledge one chunk of a snapshot and receive the next one. */
const CHUNK_MS = 3;
/** How long a transfer is disturbed. */
const TRANSFER_MS = 300;
/** Long enough for two elections, but too short for a node to give up on its disk. */
const ELECTIONS_MS = 1000;

/** Isolates a node until it needs a snapshot, calls `act`, and reconnects it. If the node was the leader,
 *  clients may still wait for its last entries, which the next leader either commits or discards. */
function sendSnapshot(world: FaultWorld, random: Prng, act: (follower: SimServer) => void): void {
  const { leader, servers } = world;
  const followers = servers.filter((server) => server !== leader && server.isUp);
  if (leader === null || followers.length === 0) return;
  const awayMs = random.chance(0.5) ? AWAY_MS : SHORTLY_AWAY_MS;
  const leave = (follower: SimServer) => {
    cutOff(world, follower);
    world.later(awayMs, () => {
      if (!follower.abandoned) act(follower);
      rejoin(world, follower, []);
    });
  };
  if (random.chance(0.6)) {
    leave(pick(random, followers));
    return;
  }
  const isFirst = random.chance(0.5);
  once(
    world,
    'append',
    (server) => (server === leader) === isFirst,
    () => leave(leader),
  );
}

type OperationTest = (operation: DiskOperation, file: string) => boolean;

/** Calls `act` before each matching operation of the node's disk, for the next `forMs`. */
function whileDisk(
  world: FaultWorld,
  server: SimServer,
  matches: OperationTest,
  act: (file: string) => void,
  forMs: number,
): void {
  const { disk } = server;
  const faults = {
    errorOf: (operation: DiskOperation, file: string) => {
      if (matches(operation, file)) act(file);
      return null;
    },
    partOf: (length: number) => length,
  };
  disk.faults = faults;
  world.later(forMs, () => {
    if (disk.faults === faults) disk.faults = null;
  });
}

const readsSnapshot: OperationTest = (operation, file) =>
  operation === 'read' && snapshotIndexOf(file) > 0;
const readsLog: OperationTest = (operation, file) => operation === 'read' && segmentIdOf(file) > 0;
const syncsHardState: OperationTest = (operation, file) =>
  operation === 'sync' && SLOT_NAMES.some((name) => name === file);
const syncsReceived: OperationTest = (operation, file) =>
  operation === 'sync' && isSnapshotLeftover(file) && file !== SNAPSHOT_NEXT_NAME;
export const writesReceived: OperationTest = (operation, file) =>
  operation === 'write' && isSnapshotLeftover(file) && file !== SNAPSHOT_NEXT_NAME;

/** Delays the matching disk operations that begin in the next `forMs` until that time is over. */
function hold(world: FaultWorld, server: SimServer, isHeld: OperationTest, forMs: number): void {
  const untilMs = world.scheduler.nowMs + forMs;
  const act = () => {
    server.nextOperationUntilMs = untilMs;
  };
  whileDisk(world, server, isHeld, act, forMs);
}

/** The power fails while the follower installs a snapshot, at any disk operation from renaming the
 *  received file to writing the manifest. */
function installCutShort(world: FaultWorld, random: Prng): void {
  sendSnapshot(world, random, (follower) => {
    once(world, 'snapshot', isThis(follower), ({ disk }) => {
      world.coverage.count('power cut under an install');
      // The first operation makes the snapshot's name durable. Only a cut directly after it leaves the
      // install to the next start, so half of the cuts come there.
      const completed = random.chance(0.5) ? 1 : random.below(RESET_OPERATIONS);
      disk.cutPowerAt = disk.operations + 1 + completed;
    });
  });
}

/** The connection breaks again and again while chunks of the snapshot are in flight. */
function transferCutShort(world: FaultWorld, random: Prng): void {
  const { network } = world;
  sendSnapshot(world, random, (follower) => {
    const breakOff = () => {
      world.later(CHUNK_MS * random.float(), () => {
        const { leader } = world;
        if (leader === null || leader === follower) return;
        world.coverage.count('connection broken under a snapshot');
        network.breakOff(leader.member.host, follower.member.host, () => true);
      });
    };
    whileDisk(world, follower, writesReceived, breakOff, TRANSFER_MS);
  });
}

/** The disk is full when the follower resets its log to the snapshot. */
function installWithoutSpace(world: FaultWorld, random: Prng): void {
  sendSnapshot(world, random, (follower) => {
    once(world, 'snapshot', isThis(follower), ({ disk }) => {
      world.coverage.count('install on a full disk');
      disk.capacityBytes = disk.usedBytes;
      world.later(INSTALL_MS, () => {
        disk.capacityBytes = Number.POSITIVE_INFINITY;
      });
    });
  });
}

/**
 * The follower resets its log to the snapshot so slowly that it falls
 * behind again and receives a second one.
 */
function secondInstall(world: FaultWorld, random: Prng): void {
  sendSnapshot(world, random, (follower) => {
    once(world, 'snapshot', isThis(follower), () => {
      hold(world, follower, syncsHardState, RESET_MS + AWAY_MS + INSTALL_MS);
      world.later(RESET_MS, () => {
        cutOff(world, follower);
        world.later(AWAY_MS, () => {
          rejoin(world, follower, []);
          once(world, 'snapshot', isThis(follower), () => {
            world.coverage.count('snapshot received while another is installed');
          });
        });
      });
    });
  });
}

/**
 * The follower has just started, and still reads its log to apply it, when a snapshot replaces the
 * log. Its log may be corrupt.
 */
function lateRead(world: FaultWorld, random: Prng): void {
  const isCorrupt = random.chance(0.5);
  sendSnapshot(world, random, (follower) => {
    follower.kill();
    const damage = isCorrupt ? corruptLog(follower, random) : null;
    if (damage !== null && world.damageLimit.claim(follower)) {
      follower.damage.log = true;
      inflict(world, follower, damage);
    }
    follower.start();
    hold(world, follower, readsLog, INSTALL_MS);
    once(world, 'snapshot', isThis(follower), () => {
      world.coverage.count('log read until a snapshot was installed');
    });
  });
}

/**
 * The follower's disk hangs when it syncs the snapshot, and meanwhile two leaders are elected. Both
 * terms and the follower's votes wait for the disk together with the snapshot.
 */
function electionsDuringInstall(world: FaultWorld, random: Prng): void {
  sendSnapshot(world, random, (follower) => {
    let isOver = false;
    const hang = () => {
      if (isOver) return;
      isOver = true;
      world.coverage.count('elections while a snapshot is received');
      follower.diskHangsUntilMs = world.scheduler.nowMs + ELECTIONS_MS;
      world.later(0, () => {
        if (world.leader !== null) restart(world.leader);
        once(world, 'role', isLeaderBut(follower), restart);
      });
    };
    whileDisk(world, follower, syncsReceived, hang, INSTALL_MS);
  });
}

/**
 * The leader's snapshot becomes corrupt while the leader reads it for a follower. The leader must
 * notice that, and send another one.
 */
function corruptSnapshotSource(world: FaultWorld, random: Prng): void {
  sendSnapshot(world, random, (follower) => {
    const { leader } = world;
    if (leader === null || leader === follower) return;
    let isOver = false;
    const corrupt = (file: string) => {
      if (isOver) return;
      isOver = true;
      // The snapshot is damaged after the current call, but before the disk completes the read.
      world.later(0, () => {
        const damage = corruptSnapshotFile(leader, file, random);
        if (damage === null || !world.damageLimit.claim(leader)) return;
        world.coverage.count('corruption in a snapshot that a follower needs');
        leader.damage.log = true;
        inflict(world, leader, damage);
      });
    };
    whileDisk(world, leader, readsSnapshot, corrupt, INSTALL_MS);
  });
}

/**
 * A follower has restarted, and takes long to replay its log. Meanwhile the leader shuts down cleanly,
 * or its process dies. The next leader must be able to serve clients.
 */
function leaderGoesDuringLoad(world: FaultWorld, random: Prng): void {
  const isStop = random.chance(0.5);
  const followers = world.servers.filter((server) => server !== world.leader && server.isUp);
  if (followers.length === 0) return;
  const follower = pick(random, followers);
  follower.kill();
  follower.start();
  hold(world, follower, readsLog, LOAD_MS);
  world.later(RESTART_MS, () => {
    const { leader } = world;
    if (leader === null || leader === follower) return;
    if (follower.raftState?.loading.isActive)
      world.coverage.count('leader gone while a follower loads its data');
    if (isStop) leader.stop();
    else restart(leader);
    const others = world.servers.filter((server) => server !== leader);
    demandServingLeader(world, others, SERVE_MS, `${leader.name} stopped`);
  });
}

export const LOADING_SCENARIOS = {
  'leader-goes-during-load': leaderGoesDuringLoad,
} satisfies Record<string, Fault>;

export const SNAPSHOT_SCENARIOS = {
  'install-cut-short': installCutShort,
  'transfer-cut-short': transferCutShort,
  'install-without-room': installWithoutSpace,
  'second-install': secondInstall,
  'late-read': lateRead,
  'elections-during-install': electionsDuringInstall,
} satisfies Record<string, Fault>;

export const SNAPSHOT_SOURCE_SCENARIOS = {
  'corrupt-snapshot-source': corruptSnapshotSource,
} satisfies Record<string, Fault>;
