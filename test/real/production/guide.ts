import assert from 'node:assert/strict';
import { page } from '../../structure/documents.ts';
import { type Step, stepsByHeading } from '../guide-page.ts';
import type { Machine } from './machine.ts';

/** Runs the commands of a page as they are written, and remembers which have not run. */
export class Guide {
  readonly text: string;
  readonly unused: Set<Step>;
  private readonly sections: ReadonlyMap<string, readonly Step[]>;

  constructor(path: string) {
    this.text = page(path).text;
    this.sections = new Map(stepsByHeading(this.text));
    this.unused = new Set([...this.sections.values()].flat());
  }

  step(heading: string, index: number): Step {
    const step = this.sections.get(heading)?.[index];
    assert.ok(step, `block ${index} below "${heading}"`);
    this.unused.delete(step);
    return step;
  }

  /** @param name the node that the commands concern: the only thing that a reader changes */
  async follow(machine: Machine, heading: string, index = 0, name = machine.name): Promise<void> {
    const { script, shown } = this.step(heading, index);
    const output = await machine.run(script.replace(/(?<=^name=|--name )n\d/m, name));
    if (shown !== null) assert.equal(output, shown);
  }

  /** The code in the table row of this client. */
  codeFor(client: string): string {
    return new RegExp(`^\\| [^|]*${client}[^|]* \\|.*?\`(.*?)\``, 'm').exec(this.text)![1]!;
  }
}
