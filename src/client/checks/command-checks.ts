import type { ChangesOptions } from '../changes.ts';
import type { CommandOptions } from '../options.ts';
import type { Argument } from '../requests/argument.ts';
import { checkedDeadline, checkedLevel, checkedSignal } from '../requests/checks.ts';
import type { Guard, TransactionOptions } from '../requests/transaction.ts';
import { argumentOf, listOf } from './arguments.ts';
import {
  checkedOptions,
  condition,
  listener,
  type OptionRules,
  orNull,
  revision,
} from './option-check.ts';

/* The rules for raw commands, which the library and the low-level client share. */

/** Checks the words of a command, and copies them. @throws UsageError */
export const commandOf = (args: readonly unknown[]): Argument[] =>
  [...listOf(args, 'the command')].map((arg, i) =>
    // Making the name for the error would take longer than checking a text.
    typeof arg === 'string' && arg.isWellFormed() ? arg : argumentOf(arg, `argument ${i}`),
  );

export const STALE_OPTIONS: OptionRules<Omit<CommandOptions, 'reads'>> = {
  deadlineMs: checkedDeadline,
  signal: checkedSignal,
};

export const COMMAND_OPTIONS: OptionRules<CommandOptions> = {
  ...STALE_OPTIONS,
  reads: checkedLevel,
};

const GUARD: OptionRules<Guard> = { key: argumentOf, revision: condition(revision) };

function guardOf(given: Guard): Guard {
  const guard = checkedOptions('a guard', given, GUARD);
  revision(guard.revision, 'the revision of a guard');
  return { ...guard, key: argumentOf(guard.key, 'the key of a guard') };
}

export const TRANSACTION_OPTIONS: OptionRules<TransactionOptions> = {
  ...COMMAND_OPTIONS,
  guards: condition((guards, name) => Array.from(listOf(guards as Guard[], name), guardOf)),
};

export const CHANGES_OPTIONS: OptionRules<ChangesOptions> = {
  from: (value, name) =>
    value === null || /^now$/i.test(String(value)) ? value : revision(value, name),
  signal: checkedSignal,
  onTrouble: orNull(listener),
};
