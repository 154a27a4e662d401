import assert from 'node:assert/strict';
import { page } from '../structure/documents.ts';
import { canRun } from '../structure/examples.ts';

/** A script of the guide. */
export interface Step {
  readonly script: string;
  /** The expected output; null if the page doesn't show it. */
  readonly shown: string | null;
}

/** A page with the commands of an operator. */
export class GuidePage {
  readonly text: string;
  /** The `sh` blocks below each heading that a test can run, with the `text` block that follows. */
  private readonly sections: Map<string, readonly Step[]>;

  constructor(path: string) {
    this.text = page(path).text;
    this.sections = new Map(
      this.text.split(/^## /m).flatMap((section) => {
        const blocks = section.matchAll(/```sh\n([\s\S]*?)```(?:\n+```text\n([\s\S]*?)```)?/g);
        const steps = [...blocks]
          .filter(([, script]) => canRun(script!))
          .map(([, script, shown]) => ({
            script: script!,
            shown: shown ?? null,
          }));
        return steps.length === 0 ? [] : [[section.split('\n')[0]!, steps] as const];
      }),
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
