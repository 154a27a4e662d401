import assert from 'node:assert/strict';
import { page } from '../structure/documents.ts';
import { canRun } from '../structure/examples.ts';

/** A script of the guide. */
export interface Step {
  readonly script: string;
  /** The expected output; null if the page doesn't show it. */
  readonly shown: string | null;
}

/** The `sh` blocks below each heading, with the `text` block that follows. */
export const stepsByHeading = (text: string): (readonly [string, readonly Step[]])[] =>
  text.split(/^## /m).map((section) => {
    const blocks = section.matchAll(/```sh\n([\s\S]*?)```(?:\n+```text\n([\s\S]*?)```)?/g);
    const steps = [...blocks].map(([, script, shown]) => ({
      script: script!,
      shown: shown ?? null,
    }));
    return [section.split('\n')[0]!, steps];
  });

/** Replaces the nodes' host names by addresses, which `Site` maps to ports on loopback. */
export const withAddresses = (text: string): string =>
  text.replaceAll(/\bn(\d)\.dkvs\.internal/g, '10.0.0.$1');

/** A page with the commands of an operator, for a test on loopback. */
export class GuidePage {
  readonly text: string;
  /** The steps below each heading that such a test can run. */
  private readonly sections: Map<string, readonly Step[]>;

  constructor(path: string) {
    this.text = withAddresses(page(path).text);
    this.sections = new Map(
      stepsByHeading(this.text)
        .map(([heading, steps]) => [heading, steps.filter(({ script }) => canRun(script))] as const)
        .filter(([, steps]) => steps.length > 0),
    );
  }

  /** The steps of a section, which each test takes once. */
  stepsOf(heading: string, count: number): readonly Step[] {
    const steps = this.sections.get(heading) ?? [];
    assert.equal(steps.length, count, `commands below "${heading}"`);
    this.sections.delete(heading);
    return steps;
  }

  /** The headings of sections whose steps no test has taken. */
  get left(): readonly string[] {
    return [...this.sections.keys()];
  }
}
