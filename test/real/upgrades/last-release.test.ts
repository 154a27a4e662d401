import { COLLECTION_RELEASES, describeUpgrade } from './collections-under-load.ts';

describeUpgrade(COLLECTION_RELEASES.at(-1)!);
