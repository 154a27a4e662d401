import { type Loading, type LoadProgress, loadingText, percentOf } from '../base/loading.ts';
import { NodeClock } from '../nodejs/time/clock.ts';
import type { LogLine } from '../platform/log.ts';
import type { Listener } from '../platform/network.ts';
import type { NodeOptions } from '../service/options.ts';
import { LoadingPort } from '../service/unserved/loading-port.ts';

/** A smaller snapshot or log is read in a fraction of a second, without a report. */
const SHOWN_BYTES_MIN = 20 * 1024 * 1024;
const LOG_EVERY_MS = 5000;
/** The client port stays closed for this long. Until a load balancer's health checks have failed, only a
 *  refused connection makes it try another node. */
const CLOSED_MS = 5000;
/** The node looks at its sockets this often. */
const STRETCH_MS = 5;

type Options = Pick<NodeOptions, 'clock' | 'limits' | 'listenClients' | 'log' | 'name' | 'network'>;

/** Runs the start of a node. If it is long, the log and the client port report its progress, and the
 *  process answers health checks and signals. */
export async function showLoading<Result>(
  loading: Loading<Result>,
  options: Options,
): Promise<Result> {
  const { clock, limits, listenClients, log, name, network } = options;
  let step = loading.next();
  while (!step.done && step.value.bytes < SHOWN_BYTES_MIN) step = loading.next();
  if (step.done) return step.value;
  let progress = step.value;
  const port = new LoadingPort(limits, () => `${name} is ${loadingText(progress)}`);
  const opensAtMs = clock.now() + CLOSED_MS;
  let listener: Listener | null = null;
  try {
    for (let logAtMs = 0, pauseAtMs = 0; !step.done; step = loading.next()) {
      progress = step.value;
      if (clock.now() >= logAtMs) {
        log(loadingLine(name, progress));
        logAtMs = clock.now() + LOG_EVERY_MS;
      }
      if (clock.now() < pauseAtMs) continue;
      if (listener === null && listenClients !== null && clock.now() >= opensAtMs) {
        // If the address can't be used, the node reports that when it begins to serve.
        const listening = Promise.withResolvers<string | null>();
        listener = network.listen(listenClients, port.accept, listening.resolve);
        await listening.promise;
      }
      await new Promise<void>((resolve) => clock.soon(resolve));
      pauseAtMs = clock.now() + STRETCH_MS;
    }
    return step.value;
  } finally {
    listener?.close();
    port.close(new NodeClock(false));
  }
}

const loadingLine = (name: string, progress: LoadProgress): LogLine => ({
  level: 'info',
  event: 'loading',
  message: `${name} is ${loadingText(progress)}`,
  fields: { part: progress.part, percent: percentOf(progress), bytes: progress.bytes },
});
