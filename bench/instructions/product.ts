// All that the measured program takes from the store. bundle.ts resolves these imports in the tree of the
// measured commit, so each must also exist in the previous release, or have a stand-in in bundle.ts.
// Other files may import only types.

export { defaultLimits } from '../../src/base/limits.ts';
export { loadAtOnce } from '../../src/base/loading.ts';
export { Prng } from '../../src/base/prng.ts';
export { queueKey } from '../../src/client/jobs/queue-layout.ts';
export { ADD, FINISH, TAKE } from '../../src/client/jobs/queue-scripts.ts';
export { inlineMore } from '../../src/nodejs/inlining.ts';
export { installNodeNative } from '../../src/nodejs/native.ts';
export { NodePasswords } from '../../src/nodejs/passwords.ts';
export { NodeHost } from '../../src/nodejs/process-stats.ts';
export { DiskError } from '../../src/platform/disk.ts';
export { defaultTiming } from '../../src/raft/timing.ts';
export { openNode } from '../../src/service/open-node.ts';
export { defaultRequestTiming } from '../../src/service/options.ts';
