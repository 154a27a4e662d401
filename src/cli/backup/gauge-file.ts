import { renameSync, writeFileSync } from 'node:fs';

export type Gauge = readonly [name: string, help: string, value: number];

/**
 * Replaces a file for the textfile collector of Prometheus's node exporter, which never sees half of it.
 * @param label the name and value of the label that all gauges get
 * @throws what node:fs throws
 */
export function writeGauges(
  path: string,
  [label, text]: readonly [string, string],
  gauges: readonly Gauge[],
): void {
  const escaped = text.replace(/["\\]/g, '\\$&').replaceAll('\n', '\\n');
  const lines = gauges.map(
    ([name, help, value]) =>
      `# HELP ${name} ${help}\n# TYPE ${name} gauge\n${name}{${label}="${escaped}"} ${value}\n`,
  );
  writeFileSync(`${path}.part`, lines.join(''));
  renameSync(`${path}.part`, path);
}
