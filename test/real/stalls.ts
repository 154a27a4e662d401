/**
 * `npm test -- --stalls` loads this into every process. It holds up each node now and then, as a busy
 * machine does, for longer than the usual election timeout.
 */

const STALL_MS = 700;
const PAUSE_MAX_MS = 4000;

function stallLater(): void {
  const stall = () => {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, STALL_MS);
    stallLater();
  };
  setTimeout(stall, PAUSE_MAX_MS * Math.random()).unref();
}

if (process.argv[2] === 'serve') stallLater();
