import { unreachable } from '../../base/assert.ts';
import { type Io, paint } from '../output/io.ts';
import { gatewayTable } from './gateway-table.ts';
import type { Change, MonitoredMember, View } from './observer.ts';
import { type Column, cell, statusTable } from './status-table.ts';

export function changeText(change: Change): string {
  switch (change.kind) {
    case 'leader': {
      const { name, term, withoutMs } = change;
      if (withoutMs === null) return `${name} leads (term ${cell(term)})`;
      const gap = `after at most ${secondsText(withoutMs)} without one`;
      return `${name} is the new leader (term ${cell(term)}), ${gap}`;
    }
    case 'no-leader':
      return change.previous === null ? 'no leader' : `${change.previous} no longer leads`;
    case 'down':
      return `${change.name} doesn't answer`;
    case 'up':
      return `${change.name} answers again`;
    default:
      return unreachable(change);
  }
}

export const changeLine = (change: Change): string =>
  `${change.at.toISOString()}  ${changeText(change)}`;

/** The lines of the whole monitor screen on a terminal. */
export function screenLines(io: Io, view: View, changes: readonly Change[]): readonly string[] {
  const column = (head: string, textOf: (member: MonitoredMember) => string): Column => ({
    head,
    cell: (_, i) => textOf(view.members[i]!),
  });
  const more = [
    column('ENTRIES/S', ({ entriesPerSecond }) => cell(entriesPerSecond)),
    column('CLIENTS', ({ clients }) => cell(clients)),
    ...(view.members.some(({ memoryBytes }) => memoryBytes !== null)
      ? [column('MEMORY', ({ memoryBytes }) => mebibytes(memoryBytes))]
      : []),
    ...(view.members.some(({ dataBytes }) => dataBytes !== null) ? [column('DATA', dataText)] : []),
  ];
  const dim = (text: string) => paint(io, io.stdout, 'dim', text);
  return [
    `${paint(io, io.stdout, 'bold', headline(view))}  ${dim('Ctrl-C exits')}`,
    '',
    ...statusTable(io, view.reports, { more, columnsMax: io.stdout.columns }),
    '',
    // The latest change comes first, because the last lines may not fit on the screen.
    ...[...changes]
      .reverse()
      .map((change) => `${dim(clockText(change.at))}  ${changeText(change)}`),
    ...gatewayTable(io, view.reports),
  ];
}

/** Formats a sample as one line, for output to a pipe. */
export function sampleLine(view: View): string {
  const lags = view.members.flatMap(({ lag }) => (lag === null ? [] : [lag]));
  const lag = lags.length === 0 ? '-' : Math.max(...lags);
  return `${view.at.toISOString()}  ${headline(view)}  lag ${lag}`;
}

/** Formats a sample for `--json`. The fields are a stable contract. */
export function sampleJson(view: View): string {
  const { at, leader, term, entriesPerSecond, members } = view;
  return JSON.stringify({ time: at, kind: 'sample', leader, term, entriesPerSecond, members });
}

/** Formats a change for `--json`. The fields are a stable contract. */
export function changeJson({ at, kind, ...rest }: Change): string {
  return JSON.stringify({ time: at, kind, ...rest });
}

function headline({ leader, term, since, entriesPerSecond, members }: View): string {
  const up = members.filter(({ role }) => role !== 'unreachable').length;
  const known = since === null ? '' : ` since ${clockText(since)}`;
  const state = leader === null ? 'no leader' : `${leader} leads (term ${cell(term)})${known}`;
  return `${state}  ${up} of ${members.length} up  ${cell(entriesPerSecond)} entries/s`;
}

const pad = (value: number, digits: number): string => String(value).padStart(digits, '0');

/** The local time of day. */
function clockText(at: Date): string {
  const time = [at.getHours(), at.getMinutes(), at.getSeconds()].map((value) => pad(value, 2));
  return `${time.join(':')}.${pad(at.getMilliseconds(), 3)}`;
}

const secondsText = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;

/** Formats the size of a member's data: `512 MiB`, or `512 MiB (25%)` if there is a limit. */
function dataText({ dataBytes, dataBytesMax }: MonitoredMember): string {
  if (dataBytes === null) return '-';
  const share = dataBytesMax ? ` (${Math.floor((100 * dataBytes) / dataBytesMax)}%)` : '';
  return mebibytes(dataBytes) + share;
}

const mebibytes = (bytes: number | null): string =>
  bytes === null ? '-' : `${Math.round(bytes / 1024 ** 2)} MiB`;
