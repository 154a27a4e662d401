import { channel } from 'node:diagnostics_channel';
import type { Reports } from '../client/reports.ts';

/** Programs follow all clients of their process here. */
export const reports: Reports = {
  command: channel('dkvs:command'),
  connection: channel('dkvs:connection'),
  leader: channel('dkvs:leader'),
};
