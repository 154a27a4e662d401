import { AsyncResource } from 'node:async_hooks';
import { channel } from 'node:diagnostics_channel';
import type { Reports } from '../client/reports.ts';

/** The diagnostics channels on which programs can observe all clients in their process. */
export const reports: Reports = {
  command: channel('dkvs:command'),
  connection: channel('dkvs:connection'),
  leader: channel('dkvs:leader'),
  job: channel('dkvs:job'),
  inOwnContext: (run) => new AsyncResource('dkvs:job').runInAsyncScope(run),
  captureContext: () => {
    const resource = new AsyncResource('dkvs:lease');
    return (run) => resource.runInAsyncScope(run);
  },
};
