import { array, bulk, integer, map } from '../../../base/replies/reply.ts';
import type { ConnectionHandler } from '../../caller/client.ts';

// The subcommands of LATENCY that redis_exporter sends at each scrape.

/** The only event is `command`: its time, its duration, and the longest duration since the start. */
export const latest: ConnectionHandler<'slowLog'> = (_client, { slowLog }) => {
  const { latest: spike } = slowLog.longCommands;
  if (spike === null) return array([]);
  const numbers = [Math.floor(spike.wallMs / 1000), spike.ms, spike.longestMs];
  return array([array([bulk('command'), ...numbers.map((number) => integer(number))])]);
};

/** A node keeps no histograms, as Redis without `latency-tracking`. */
export const histogram: ConnectionHandler = () => map([]);
