// The reasons for which `.ci/run` may skip a test (`--strict`). Any other skipped test fails its stage.

const IN_EVERY_STAGE: readonly RegExp[] = [
  // A different stage runs the test.
  /the stage `(quick|timing)` runs/,
  // `.ci/tools` can't provide these.
  /^DKVS_HISTORIES names no folder/,
  /^bun is not installed$/,
  // Version 2 gives no memory controller to the children of a cgroup that has processes.
  /^can't create cgroups$/,
];

/** The gate must also pass in an unprivileged container, and without conda-forge. */
const IN_THE_GATE: readonly RegExp[] = [
  /^needs root$/,
  /^this user may not make namespaces$/,
  /^no file system can be mounted here/,
  /^this machine doesn't have the address ::1$/,
  /^Redis \S+ is older than/,
];

export function maySkip(reason: string, isInGate: boolean): boolean {
  const matches = (pattern: RegExp) => pattern.test(reason);
  return IN_EVERY_STAGE.some(matches) || (isInGate && IN_THE_GATE.some(matches));
}
