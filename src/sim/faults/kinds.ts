import { DAMAGE_FAULTS } from './damage-faults.ts';
import { DISK_FAULTS } from './disk-faults.ts';
import { DISK_PLOTS } from './disk-plots.ts';
import { ELECTION_PLOTS } from './election-plots.ts';
import type { Fault } from './fault.ts';
import { HIDDEN_PLOTS } from './hidden-plots.ts';
import { NETWORK_FAULTS } from './network-faults.ts';
import { PROCESS_FAULTS } from './process-faults.ts';
import { READ_PLOTS } from './read-plots.ts';
import { SLOW_FAULTS, SLOW_PLOTS } from './slow-plots.ts';
import { LOADING_PLOTS, SNAPSHOT_PLOTS, SNAPSHOT_SOURCE_PLOTS } from './snapshot-plots.ts';
import { SPACE_PLOTS } from './space-plots.ts';

// Everything that can go wrong in a run. A new fault or plot is a row in one of these tables.

/** One event each, at random times (schedule.ts). */
const SINGLE_FAULTS = {
  ...PROCESS_FAULTS,
  ...NETWORK_FAULTS,
  ...DISK_FAULTS,
  ...DAMAGE_FAULTS,
};
/** Several steps each, in runs of their own (series.ts). */
const PLOTS = {
  ...ELECTION_PLOTS,
  ...DISK_PLOTS,
  ...SNAPSHOT_PLOTS,
  ...SNAPSHOT_SOURCE_PLOTS,
  ...LOADING_PLOTS,
  ...READ_PLOTS,
  ...SPACE_PLOTS,
  ...HIDDEN_PLOTS,
  ...SLOW_PLOTS,
};

export type PlotKind = keyof typeof PLOTS;
export type FaultKind = keyof typeof SINGLE_FAULTS | keyof typeof SLOW_FAULTS | PlotKind;

export const FAULTS: Readonly<Record<string, Fault>> = {
  ...SINGLE_FAULTS,
  ...SLOW_FAULTS,
  ...PLOTS,
};

export const FAULT_KINDS = kindsOf(SINGLE_FAULTS);
/** Some runs have these in addition (schedule.ts). */
export const SLOW_FAULT_KINDS = kindsOf(SLOW_FAULTS);
export const ELECTION_PLOT_KINDS = kindsOf(ELECTION_PLOTS);
export const DISK_PLOT_KINDS = kindsOf(DISK_PLOTS);
export const SNAPSHOT_PLOT_KINDS = kindsOf(SNAPSHOT_PLOTS);
export const SNAPSHOT_SOURCE_PLOT_KINDS = kindsOf(SNAPSHOT_SOURCE_PLOTS);
export const LOADING_PLOT_KINDS = kindsOf(LOADING_PLOTS);
export const READ_PLOT_KINDS = kindsOf(READ_PLOTS);
export const SPACE_PLOT_KINDS = kindsOf(SPACE_PLOTS);
export const HIDDEN_PLOT_KINDS = kindsOf(HIDDEN_PLOTS);
export const SLOW_PLOT_KINDS = kindsOf(SLOW_PLOTS);

function kindsOf<Kind extends FaultKind>(table: Readonly<Record<Kind, Fault>>): readonly Kind[] {
  return Object.keys(table) as Kind[];
}
