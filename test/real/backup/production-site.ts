import { cpSync, rmSync, writeFileSync } from 'node:fs';
import { page as readPage } from '../../structure/documents.ts';
import { type Step, withAddresses } from '../guide-page.ts';
import { OPERATOR, type Site } from '../site.ts';

export const PRODUCTION = 'docs/operating/production.md';

/** A line of a unit, as a script. */
export function commandOf(unit: string, key: string): Step {
  const [, line] = new RegExp(`^${key}=(.*)$`, 'm').exec(readPage(`examples/${unit}`).text)!;
  const script = line!.replaceAll(/([$%])\1/g, '$1');
  return { script, shown: null };
}

export const changed = (step: Step, from: RegExp, to: string): Step => ({
  ...step,
  script: step.script.replace(from, to),
});

export const onLoopback = (step: Step) => changed(step, /--hosts \S+/, '--hosts 127.0.0.1');

/** Gives a machine the secrets and its configuration file. */
export function setUp(site: Site, number: number): string {
  const machine = `n${number}`;
  cpSync(site.file(OPERATOR, 'secrets'), site.file(machine, 'secrets'), { recursive: true });
  rmSync(site.file(machine, 'secrets/ca-key.pem'));
  const config = withAddresses(readPage('examples/dkvs.json').text)
    .replace('"n1"', `"${machine}"`)
    .replaceAll('0.0.0.0', `10.0.0.${number}`);
  writeFileSync(site.file(machine, 'secrets.json'), site.toLocal(config, machine));
  return machine;
}
