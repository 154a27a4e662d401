import { defaultTiming } from '../../src/raft/timing.ts';

/** The election timeout of a node without flags. */
export const USUAL_MS: number = defaultTiming.electionTimeoutMinMs;

/**
 * The election timeout in most tests. A busy machine may hold up a node for longer than the usual one,
 * and then a leader would lose its office in the middle of a test. A leader that is killed or stopped is
 * replaced at once all the same, except behind a LinkProxy.
 */
export const STEADY_MS: number = 10 * USUAL_MS;

/** The same for the environment of `dkvs serve`. */
export const STEADY: Readonly<Record<string, string>> = { DKVS_ELECTION_TIMEOUT: `${STEADY_MS}ms` };
