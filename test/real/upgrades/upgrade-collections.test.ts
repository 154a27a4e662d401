import { COLLECTION_RELEASES, describeUpgrade } from './collections-under-load.ts';

// The last one has a file of its own, which is part of the gate.
for (const release of COLLECTION_RELEASES.slice(0, -1)) describeUpgrade(release);
