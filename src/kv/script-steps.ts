import { NEWEST_EDITION } from '../lua/edition.ts';
import { scriptLimits } from '../lua/limits.ts';
import type { ChangedSettings } from './redis-settings.ts';
import type { Rules } from './rules.ts';

/*
 * The setting `script-steps-max`: how many steps (lua/limits.ts) a script may take. A script must stop at
 * the same step on all nodes, so the setting is a part of the state, and only CONFIG SET changes it.
 */

export const SCRIPT_STEPS_SETTING = 'script-steps-max';
const DEFAULT_STEPS = scriptLimits[NEWEST_EDITION].stepsMax;
const LOWEST_STEPS = 1000;
const HIGHEST_STEPS = 2_000_000_000;

/** @returns an explanation if CONFIG SET can't accept the text */
export function parseScriptSteps(text: string): number | string {
  if (!/^\d{1,18}$/.test(text)) return "argument couldn't be parsed into an integer";
  const steps = Number(text);
  return steps >= LOWEST_STEPS && steps <= HIGHEST_STEPS
    ? steps
    : `argument must be between ${LOWEST_STEPS} and ${HIGHEST_STEPS} inclusive`;
}

/** The steps that a script may take in a cluster with these settings. */
export function scriptStepsOf(settings: ChangedSettings, rules: Rules): number {
  if (!rules.scriptStepsSetting) return scriptLimits[rules.luaEdition].stepsMax;
  const steps = parseScriptSteps(settings.get(SCRIPT_STEPS_SETTING) ?? '');
  return typeof steps === 'number' ? steps : DEFAULT_STEPS;
}

/**
 * The limit on the work of one entry (work.ts). It grows in proportion when scripts get more steps than
 * the default, because otherwise a script's commands would fail before it has used up its steps.
 */
export const entryWorkFor = (stepsMax: number, entryWorkMax: number): number =>
  Math.ceil(entryWorkMax * Math.max(1, stepsMax / DEFAULT_STEPS));
