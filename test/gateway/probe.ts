import { VERSION } from '../../src/base/version.ts';

/** The words with which a gateway of this build asks a node for its report. */
export const PROBE: readonly string[] = ['GATEWAY', 'PROBE', 'f0', 'app', '6379', VERSION, '0'];
