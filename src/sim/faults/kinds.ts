import { CLOCK_SCENARIOS } from './clock-scenarios.ts';
import { DAMAGE_FAULTS } from './damage-faults.ts';
import { DISK_FAULTS } from './disk-faults.ts';
import { DISK_SCENARIOS, LOST_END_SCENARIOS } from './disk-scenarios.ts';
import { ELECTION_SCENARIOS } from './election-scenarios.ts';
import type { Fault } from './fault.ts';
import {
  EXPIRY_SCENARIOS,
  GATEWAY_PROCESS_FAULTS,
  GATEWAY_SCENARIOS,
} from './gateway-scenarios.ts';
import { HEALTH_SCENARIOS } from './health-scenarios.ts';
import { HIDDEN_SCENARIOS } from './hidden-scenarios.ts';
import { LINK_FAULTS, LINK_SCENARIOS } from './link-scenarios.ts';
import { LONG_RUNNING_SCENARIOS } from './long-running-scenarios.ts';
import { NETWORK_FAULTS } from './network-faults.ts';
import { MACHINE_SCENARIOS, OUTAGE_SCENARIOS } from './outage-scenarios.ts';
import { PROCESS_FAULTS, UPGRADE_FAULTS } from './process-faults.ts';
import { READ_SCENARIOS } from './read-scenarios.ts';
import { SLOW_FAULTS, SLOW_SCENARIOS } from './slow-scenarios.ts';
import {
  LOADING_SCENARIOS,
  SNAPSHOT_SCENARIOS,
  SNAPSHOT_SOURCE_SCENARIOS,
} from './snapshot-scenarios.ts';
import { SPACE_SCENARIOS } from './space-scenarios.ts';

// The tables of all faults that a run can have. To add a fault or scenario, add a row to one of them.

/** Faults that are a single event, and happen at random times (schedule.ts). */
const SINGLE_FAULTS = {
  ...PROCESS_FAULTS,
  ...NETWORK_FAULTS,
  ...LINK_FAULTS,
  ...SLOW_FAULTS,
  ...DISK_FAULTS,
  ...DAMAGE_FAULTS,
};
/** Fault scenarios, which have several steps and happen in runs of their own (series.ts). */
const SCENARIOS = {
  ...ELECTION_SCENARIOS,
  ...DISK_SCENARIOS,
  ...LOST_END_SCENARIOS,
  ...SNAPSHOT_SCENARIOS,
  ...SNAPSHOT_SOURCE_SCENARIOS,
  ...LOADING_SCENARIOS,
  ...READ_SCENARIOS,
  ...LINK_SCENARIOS,
  ...LONG_RUNNING_SCENARIOS,
  ...SPACE_SCENARIOS,
  ...HIDDEN_SCENARIOS,
  ...CLOCK_SCENARIOS,
  ...SLOW_SCENARIOS,
  ...GATEWAY_SCENARIOS,
  ...EXPIRY_SCENARIOS,
  ...HEALTH_SCENARIOS,
  ...OUTAGE_SCENARIOS,
  ...MACHINE_SCENARIOS,
};

export type ScenarioKind = keyof typeof SCENARIOS;
export type FaultKind =
  | keyof typeof SINGLE_FAULTS
  | keyof typeof UPGRADE_FAULTS
  | keyof typeof GATEWAY_PROCESS_FAULTS
  | ScenarioKind;

export const FAULTS: Readonly<Record<string, Fault>> = {
  ...SINGLE_FAULTS,
  ...UPGRADE_FAULTS,
  ...GATEWAY_PROCESS_FAULTS,
  ...SCENARIOS,
};

export const FAULT_KINDS = kindsOf(SINGLE_FAULTS);
export const ELECTION_SCENARIO_KINDS = kindsOf(ELECTION_SCENARIOS);
export const DISK_SCENARIO_KINDS = kindsOf(DISK_SCENARIOS);
export const SNAPSHOT_SCENARIO_KINDS = kindsOf(SNAPSHOT_SCENARIOS);
export const SNAPSHOT_SOURCE_SCENARIO_KINDS = kindsOf(SNAPSHOT_SOURCE_SCENARIOS);
export const LOADING_SCENARIO_KINDS = kindsOf(LOADING_SCENARIOS);
export const CLOCK_SCENARIO_KINDS = kindsOf(CLOCK_SCENARIOS);
export const READ_SCENARIO_KINDS = kindsOf(READ_SCENARIOS);
export const SPACE_SCENARIO_KINDS = kindsOf(SPACE_SCENARIOS);
export const SLOW_SCENARIO_KINDS = kindsOf(SLOW_SCENARIOS);
export const OUTAGE_SCENARIO_KINDS = kindsOf(OUTAGE_SCENARIOS);
export const GATEWAY_SCENARIO_KINDS = kindsOf(GATEWAY_SCENARIOS);
export const GATEWAY_PROCESS_KINDS = kindsOf(GATEWAY_PROCESS_FAULTS);

function kindsOf<Kind extends FaultKind>(table: Readonly<Record<Kind, Fault>>): readonly Kind[] {
  return Object.keys(table) as Kind[];
}
