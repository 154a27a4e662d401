import { defaultSettings, type RunSettings } from '../sim/plan.ts';
import { type Action, isActionName } from './actions.ts';
import { exactly, momentAfter } from './moment.ts';
import { isRuleName, type RuleName } from './rules.ts';
import { isSceneName, type SceneName } from './scenes/scenes.ts';

/** An action of the visitor, with its time. */
export interface TimedAction {
  readonly atMs: number;
  readonly action: Action;
}

/**
 * A story is everything that a link holds: a scene, and what the visitor did in it. The same story
 * gives the same events.
 */
export interface Story {
  /** A scene, or a run of `dkvs sim`. */
  readonly begins: SceneName | RunSettings;
  /** The rule that is switched off; null if all are on. */
  readonly without: RuleName | null;
  readonly actions: readonly TimedAction[];
  /** The time to show; null for the beginning. */
  readonly atMs: number | null;
}

/** Encodes a story as the fragment of a URL: `scene=failover&do=1250~kill~n1&at=1300`. */
export function storyText({ atMs, begins, actions, without }: Story): string {
  const parts = typeof begins === 'string' ? [['scene', begins]] : runParts(begins);
  if (without !== null) parts.push(['without', without]);
  for (const done of actions) {
    parts.push(['do', [done.atMs, ...done.action].map((word) => escaped(`${word}`)).join('~')]);
  }
  if (atMs !== null) parts.push(['at', `${atMs}`]);
  return parts.map(([name, value]) => `${name}=${value}`).join('&');
}

/** The URL fragment that opens a run of `dkvs sim` in the playground, at the given time. */
export const linkTo = (run: RunSettings, ms: number): string =>
  storyText({ begins: run, without: null, actions: [], atMs: momentAfter(ms) });

/** Decodes a URL fragment without its `unreadParts`, so that a damaged link still shows something. */
export function storyOf(text: string): Story {
  const fields = partsOf(text).filter(isReadable).map(nameAndValue);
  const fieldOf = (name: string) => fields.find(([field]) => field === name)?.[1] ?? '';
  const scene = fieldOf('scene');
  const without = fieldOf('without');
  const at = fieldOf('at');
  const sim = fieldOf('sim');
  return {
    begins: sim !== '' ? runOf(Number(sim), fieldOf) : isSceneName(scene) ? scene : 'free',
    without: isRuleName(without) ? without : null,
    actions: fields.flatMap(([name, value]) => (name === 'do' ? actionOf(value) : [])),
    atMs: at === '' ? null : exactly(Number(at)),
  };
}

/** The parts of a URL fragment that `storyOf` leaves out. */
export const unreadParts = (text: string): readonly string[] =>
  partsOf(text).filter((part) => !isReadable(part));

const partsOf = (text: string): readonly string[] => text.replace(/^#/, '').match(/[^&]+/g) ?? [];

function nameAndValue(part: string): readonly [name: string, value: string] {
  const at = part.indexOf('=');
  return at < 0 ? [part, ''] : [part.slice(0, at), part.slice(at + 1)];
}

const isMoment = (text: string): boolean => /^\d{1,12}(\.\d+)?$/.test(text);
const isCountUpTo = (max: number) => (text: string) =>
  /^[1-9]\d*$/.test(text) && Number(text) <= max;

/** For each field of a link, whether a value is valid. The counts have the limits of `dkvs sim`. */
const FIELDS = new Map<string, (value: string) => boolean>([
  ['scene', isSceneName],
  ['without', isRuleName],
  ['do', (value) => actionOf(value).length > 0],
  ['at', isMoment],
  ['sim', (value) => /^\d+$/.test(value) && Number.isSafeInteger(Number(value))],
  ['seconds', isCountUpTo(100_000)],
  ['nodes', isCountUpTo(7)],
  ['operations', isCountUpTo(10_000)],
  ['faults', (value) => /^(none|\d+(,\d+)*)$/.test(value)],
  ['judges', (value) => value === 'LIN' || value === 'all'],
]);

function isReadable(part: string): boolean {
  const [name, value] = nameAndValue(part);
  return FIELDS.get(name)?.(value) === true;
}

function actionOf(value: string): readonly TimedAction[] {
  const [at = '', name = '', ...words] = value.split('~').map(unescaped);
  if (!isMoment(at) || !isActionName(name)) return [];
  return [{ atMs: exactly(Number(at)), action: [name, ...words] }];
}

/** Escapes a word for a URL fragment, including the `~` that separates words. */
const escaped = (word: string): string => encodeURIComponent(word).replaceAll('~', '%7E');

function unescaped(word: string): string {
  try {
    return decodeURIComponent(word);
  } catch {
    return word;
  }
}

// The settings of a run are encoded under the names of the options of `dkvs sim`.

function runParts(run: RunSettings): [string, string][] {
  const { checkers, nodes, onlyFaults, operationsPerSecond, seconds, seed } = run;
  const parts: [string, string][] = [['sim', `${seed}`]];
  if (seconds !== defaultSettings.seconds) parts.push(['seconds', `${seconds}`]);
  if (nodes !== 0) parts.push(['nodes', `${nodes}`]);
  if (operationsPerSecond !== defaultSettings.operationsPerSecond) {
    parts.push(['operations', `${operationsPerSecond}`]);
  }
  if (onlyFaults !== null) parts.push(['faults', onlyFaults.join(',') || 'none']);
  if (checkers !== defaultSettings.checkers) parts.push(['judges', checkers]);
  return parts;
}

function runOf(seed: number, fieldOf: (name: string) => string): RunSettings {
  const count = (name: string, otherwise: number) => Number(fieldOf(name) || otherwise);
  const faults = fieldOf('faults');
  return {
    seed,
    seconds: count('seconds', defaultSettings.seconds),
    nodes: count('nodes', 0),
    operationsPerSecond: count('operations', defaultSettings.operationsPerSecond),
    onlyFaults: faults === '' ? null : (faults.match(/\d+/g) ?? []).map(Number),
    checkers: fieldOf('judges') === 'LIN' ? 'LIN' : 'all',
  };
}
