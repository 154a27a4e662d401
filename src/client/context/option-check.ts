import { type Duration, msOf, msOrZeroOf } from '../duration.ts';
import { UsageError } from '../errors.ts';
import { shown } from '../shown.ts';
import { checkFunction, otherConditionIn } from './arguments.ts';

/*
 * Every method passes its options through `OptionCheck` before it does anything else, and then uses the
 * copy that it gets back. Its table has a rule for each option, or the compiler refuses it.
 */

/** Checks a value other than undefined. @returns the value to use @throws UsageError */
export type Rule = (value: unknown, name: string) => unknown;

export type OptionRules<Options> = { readonly [Name in keyof Options]-?: Rule };

/** Lets null pass unchecked. Whether it means the default is up to the method. */
export const orNull =
  (rule: Rule): Rule =>
  (value, name) =>
    value === null ? null : rule(value, name);

/** The rule for an option that takes any value, such as a switch. */
export const anyValue: Rule = (value) => value;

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

/** Matches the names that other libraries have for a TTL, such as `expireIn` and `maxAge`. */
const LIKE_TTL = /expir|ttl|max[-_]?age|lifetime|^[ep]x(at)?$/i;

/** Checks the options of methods. An option that a method doesn't have only causes one warning, because
 *  programs may pass objects with extra properties. */
export class OptionCheck {
  private readonly warn: (message: string) => void;
  private readonly warned = new Set<string>();

  constructor(warn: (message: string) => void) {
    this.warn = warn;
  }

  /** @returns a copy with the checked values of the known options @throws UsageError */
  check<Options extends object>(
    method: string,
    options: Options,
    rules: NoInfer<OptionRules<Options>>,
  ): Options {
    const checked: Record<string, unknown> = {};
    if (typeof options !== 'object' || options === null) {
      if (options) this.warnOnce(`${method} ignores its options, because they are not an object.`);
      return checked as Options;
    }
    for (const [name, value] of Object.entries(options)) {
      if (value === undefined || Object.hasOwn(rules, name)) continue;
      const hint =
        Object.hasOwn(rules, 'ttl') && LIKE_TTL.test(name)
          ? " For an expiry, use ttl, as in { ttl: '30m' }."
          : '';
      this.warnOnce(
        `${method} ignores the unknown option ${name}. Its options are ${Object.keys(rules).join(', ')}.${hint}`,
      );
    }
    for (const name in rules) {
      if (!(name in options)) continue;
      const value = options[name as keyof Options];
      checked[name] = value === undefined ? value : rules[name](value, name);
    }
    return checked as Options;
  }

  /**
   * For a method without options.
   * @param extra what the program has passed after its parameters
   * @throws UsageError if that asks for a conditional `set`
   */
  checkNone(method: string, extra: readonly unknown[]): void {
    if (extra.every((value) => value === undefined)) return;
    const other = method.startsWith('set') ? otherConditionIn(Object(extra[0])) : null;
    if (other !== null)
      throw new UsageError(
        `${method} of a collection has no option ${other.name}: use a transaction`,
      );
    this.warnOnce(`${method} ignores an extra argument. It has no options.`);
  }

  private warnOnce(message: string): void {
    if (!this.warned.has(message)) this.warn(message);
    this.warned.add(message);
  }
}
