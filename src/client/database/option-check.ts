/** The names of all options of a method. The compiler checks that none is missing. */
export type OptionNames<Options> = { readonly [Name in keyof Options]-?: true };

/** Warns once about each option that a method doesn't have. That isn't an error, because programs may
 *  pass objects with extra properties. */
export class UnknownOptions {
  private readonly warn: (message: string) => void;
  private readonly warned = new Set<string>();

  constructor(warn: (message: string) => void) {
    this.warn = warn;
  }

  check(method: string, options: unknown, known: Readonly<Record<string, true>>): void {
    if (typeof options !== 'object' || options === null) return;
    for (const [name, value] of Object.entries(options)) {
      if (value === undefined || Object.hasOwn(known, name)) continue;
      this.warnOnce(
        `${method} ignores the unknown option ${name}. Its options are ${Object.keys(known).join(', ')}.`,
      );
    }
  }

  /** For a method without options. @param extra what the program has passed after its parameters */
  checkNone(method: string, extra: readonly unknown[]): void {
    if (extra.every((value) => value === undefined)) return;
    this.warnOnce(`${method} ignores an extra argument. It has no options.`);
  }

  private warnOnce(message: string): void {
    if (!this.warned.has(message)) this.warn(message);
    this.warned.add(message);
  }
}
