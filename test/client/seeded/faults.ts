import type { Stage } from './stage.ts';

/** Begins a fault, and returns what ends it. */
type Fault = (stage: Stage) => () => void;

/** Mostly the leader. */
const victim = ({ cluster, random }: Stage): string =>
  (random.chance(0.6) ? cluster.leader : null) ??
  cluster.names[random.below(cluster.names.length)]!;

/** The first client of a cluster is its own. */
const hostOfClient = (stage: Stage): string =>
  `client${2 + stage.random.below(stage.clients.length)}`;

const FAULTS: readonly Fault[] = [
  (stage) => {
    const name = stage.cluster.kill(victim(stage));
    return () => stage.cluster.restart(name);
  },
  (stage) => {
    const name = stage.cluster.freeze(victim(stage));
    return () => stage.cluster.resume(name);
  },
  (stage) => {
    stage.cluster.cutOff(victim(stage), { clients: stage.random.chance(0.5) });
    return () => stage.cluster.reconnect();
  },
  ({ cluster }) => {
    for (const name of cluster.names) cluster.kill(name);
    return () => {
      for (const name of cluster.names) cluster.restart(name);
    };
  },
  // A client loses the cluster, while its rivals don't.
  (stage) => {
    const { cluster } = stage;
    const host = hostOfClient(stage);
    for (const name of cluster.names) cluster['network'].cut(name, host);
    return () => cluster.reconnect();
  },
  // Its commands arrive, but their replies don't.
  (stage) => {
    const { cluster } = stage;
    const host = hostOfClient(stage);
    for (const name of cluster.names) cluster['network'].cutOneWay(name, host);
    return () => cluster.reconnect();
  },
];

/** One random fault after the other, with short breaks. */
export async function injectFaults(stage: Stage, count: number): Promise<void> {
  for (let i = 0; i < count; i++) {
    await stage.sleep(3000, 500);
    const end = stage.pick(FAULTS)(stage);
    const fault = { fromMs: stage.nowMs, untilMs: Number.POSITIVE_INFINITY };
    stage.faults.push(fault);
    await stage.sleep(6000, 500);
    fault.untilMs = stage.nowMs;
    end();
  }
}
