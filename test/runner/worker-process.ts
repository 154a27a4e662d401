// Runs test files, one after the other: `node --test-reporter=REPORTER worker-process.js`. The runner
// names the files (worker.ts), and the reporter sends their results.

import { installNodeNative } from '../../src/nodejs/native.ts';
import { runNextFile } from './file-sequence.ts';
import { watchGateways } from './gateway-bugs.ts';

// Not `node --inspect-brk`: the threads and processes that tests start would inherit it, and wait too.
if (process.argv[2] === 'inspect') {
  process.getBuiltinModule('node:inspector').open(process.debugPort, '127.0.0.1', true);
}
// As in a node. test/base/bytes/native.test.ts compares these functions with the portable ones.
installNodeNative();
watchGateways();
runNextFile();
