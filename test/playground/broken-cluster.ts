// What tests need of a cluster without one of Raft's rules. It is bundled for each rule, like the worker.

export { Player } from '../../src/playground/player.ts';
export { Session } from '../../src/playground/session.ts';
export { runSeed } from '../../src/sim/run.ts';
