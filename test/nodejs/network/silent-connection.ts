// One connection between two NodeNetworks, whose system calls a test traces.

import { NodeNetwork } from '../../../src/nodejs/network/network.ts';

const fail = (error: Error): void => {
  throw error;
};
const handlers = { onOpen() {}, onBytes() {}, onEnd() {}, onDrain() {}, onClose() {} };
const listener = new NodeNetwork(fail).listen(
  { host: '127.0.0.1', port: 0 },
  () => {
    // The dialing side is open already: it was connected first.
    setImmediate(() => process.exit(0));
    return handlers;
  },
  () => void new NodeNetwork(fail).connect(listener.address, handlers),
);
