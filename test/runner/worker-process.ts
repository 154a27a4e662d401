// Runs test files, one after the other: `node --test-reporter=REPORTER worker-process.js`. The runner
// names the files (worker.ts), and the reporter sends their results.

import { installNodeNative } from '../../src/host/native.ts';
import { runNextFile } from './file-sequence.ts';

// As in a node. test/base/native.test.ts compares these functions with the portable ones.
installNodeNative();
runNextFile();
