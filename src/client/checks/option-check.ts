import { type Duration, msOf, msOrZeroOf } from '../duration.ts';
import { UsageError } from '../errors.ts';
import { shown } from '../shown.ts';
import { checkFunction, isRecord } from './arguments.ts';
import { adviceOn, isComparison } from './other-names.ts';

/*
 * Every option is known, or the call throws. Each method passes its options through `checkedOptions`
 * before it does anything else, and then uses the copy that it gets back. Its table has a rule for each
 * option, or the compiler refuses it. argument-counts.ts does the same for arguments.
 */

/** Checks a value other than undefined. @returns the value to use @throws UsageError */
export interface Rule {
  (value: unknown, name: string): unknown;
  readonly isCondition?: true;
}

export type OptionRules<Options> = { readonly [Name in keyof Options]-?: Rule };

/** Marks the condition of a write. If it were dropped as undefined, the write would always happen. */
export const condition = (rule: Rule): Rule =>
  Object.assign((value: unknown, name: string) => rule(value, name), {
    isCondition: true,
  } as const);

/** Lets null pass unchecked. Whether it means the default is up to the method. */
export const orNull =
  (rule: Rule): Rule =>
  (value, name) =>
    value === null ? null : rule(value, name);

/** The rule for an option that takes any value, or that its method checks. */
export const anyValue: Rule = (value) => value;

/** The rule for a switch. Text such as 'false' would turn it on. */
export const flag: Rule = (value, name) => {
  if (typeof value === 'boolean') return value;
  throw new UsageError(`${name} must be true or false, not ${shown(value)}`);
};

export const duration: Rule = orNull((value, name) => msOf(value as Duration, name));

export const durationOrZero: Rule = orNull((value, name) => msOrZeroOf(value as Duration, name));

/** The rule for a function that the library calls. Null means that there is none. */
export const listener: Rule = (value, name) => {
  if (value !== null) checkFunction(value, name);
  return value ?? undefined;
};

/** The rule for a revision. It may be text, because programs store revisions. */
export const revision: Rule = (value, name) => {
  if (/^-?\d+$/.test(String(value)) && Number.isSafeInteger(Number(value))) return value;
  throw new UsageError(`${name} must be a revision, not ${shown(value)}`);
};

/**
 * Checks the options of a method. Undefined means that an option is not given, except for a condition.
 * @returns a copy with the checked values of the given options
 * @throws UsageError
 */
export function checkedOptions<Options extends object>(
  method: string,
  options: Options | undefined,
  rules: NoInfer<OptionRules<Options>>,
): Options {
  const checked: Record<string, unknown> = {};
  if (options === undefined) return checked as Options;
  if (!isRecord(options as unknown)) {
    throw new UsageError(
      `the options of ${method} must be a plain object, not ${shown(options)}. ${helpWith(options, rules)}`,
    );
  }
  for (const name in options) {
    if (Object.hasOwn(rules, name) || (options[name] === undefined && !isComparison(name)))
      continue;
    throw new UsageError(`${method} has no option ${name}. ${helpWith(name, rules)}`);
  }
  for (const name in rules) {
    const [rule, value] = [rules[name], options[name as keyof Options]];
    if (value !== undefined) checked[name] = rule(value, name);
    else if (rule.isCondition && name in options) throw withoutCondition(method, name, rules);
  }
  return checked as Options;
}

function helpWith(given: unknown, rules: object): string {
  const names = Object.keys(rules);
  return `${adviceOn(given, names)}Its options are: ${names.join(', ')}.`;
}

function withoutCondition(method: string, name: string, rules: object): UsageError {
  const ifNew =
    'ifAbsent' in rules && name !== 'ifAbsent' ? ' For a new key, use ifAbsent: true.' : '';
  return new UsageError(
    `the condition ${name} of ${method} is undefined.${ifNew} For no condition, leave ${name} out.`,
  );
}
