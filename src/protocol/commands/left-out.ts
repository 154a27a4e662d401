/** The features of Redis that DKVS leaves out on purpose, and that programs may try. The error for such a
 *  command says so. docs/from-redis/missing-commands.md lists everything that DKVS lacks. */
const FEATURES: readonly (readonly [names: string, reason: string])[] = [
  [
    'fcall fcall_ro function|delete function|dump function|kill function|load function|restore ' +
      'function|stats',
    'DKVS has no functions; use scripts (EVAL)',
  ],
  [
    'dump restore restore-asking migrate',
    "DKVS doesn't serialize single keys; use `dkvs export` and `dkvs import`",
  ],
  ['swapdb', "DKVS can't swap databases; use MOVE or RENAME"],
];

const reasons: ReadonlyMap<string, string> = new Map(
  FEATURES.flatMap(([names, reason]) => names.split(' ').map((name) => [name, reason] as const)),
);

/** Why DKVS lacks a command, and what to use instead.
 *  @param name in any case; a subcommand as "function|load" */
export const whyLeftOut = (name: string): string | undefined => reasons.get(name.toLowerCase());
