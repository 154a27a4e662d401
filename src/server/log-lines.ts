import { resolve } from 'node:path';
import { formatAddress } from '../client/address.ts';
import { version } from '../nodejs/build-version.ts';
import type { LogLine } from '../platform/log.ts';
import { isUnused } from './directory/new-directory.ts';
import type { ServeSettings } from './serve-contract.ts';

// Log lines of the `dkvs serve` command. The node itself logs through replica/reports/operator-log.ts.

/** The first log line of a node. It shows the settings that are most often wrong. */
export function starting({ self, dataDirectory, listen, listenPeers }: ServeSettings): LogLine {
  const data = resolve(dataDirectory);
  const clients = formatAddress(listen);
  const peers = formatAddress(listenPeers);
  const isNew = isUnused(data);
  const directory = `${isNew ? 'new data directory' : 'data directory'} ${data}`;
  const addresses = `clients at ${clients}, peers at ${peers}`;
  return {
    level: 'info',
    event: 'starting',
    message: `Starting ${self.name}: ${directory}, ${addresses}, DKVS ${version()}`,
    fields: { version: version(), data, isNew, clients, peers, pid: process.pid },
  };
}

export function evenSize(size: number): LogLine {
  return {
    level: 'warn',
    event: 'even-size',
    message: `A cluster of ${size} tolerates no more failures than one of ${size - 1}: use an odd number`,
    fields: { members: size },
  };
}

export function ignoredVariable(variable: string, advice: string): LogLine {
  return {
    level: 'warn',
    event: 'ignored-variable',
    message: `${variable} has no effect; ${advice}`,
    fields: { variable },
  };
}

export const JOINED: LogLine = {
  level: 'info',
  event: 'joined',
  message: 'Joined the cluster',
  fields: {},
  change: { about: 'joining', state: 'joined' },
};

export function readyEarly(waitingFor: readonly string[]): LogLine {
  return {
    level: 'warn',
    event: 'ready-early',
    message:
      `Still waiting for ${waitingFor.join(', ')}: start them now. Printed \`ready\` early, so that a ` +
      'script can start the nodes one after another',
    fields: { waitingFor: waitingFor.join(',') },
  };
}

export const stopping = (reason: string): LogLine => {
  return { level: 'info', event: 'stopping', message: `Stopping: ${reason}`, fields: { reason } };
};

export const stopped = (message: string): LogLine => {
  return { level: 'info', event: 'stopped', message, fields: {} };
};

export function linesLost(count: number, reason: string): LogLine {
  return {
    level: 'warn',
    event: 'log-lost',
    message: `${count} log lines are missing here: ${reason}`,
    fields: { count, reason },
  };
}
