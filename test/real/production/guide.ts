import assert from 'node:assert/strict';
import { type Step, stepsByHeading } from '../guide-page.ts';
import { PATIENT } from '../program.ts';
import type { Machine } from './machines.ts';

/** Of root. With such a strict one, a service can't read the files that a command creates. */
const UMASK = '027';

/** Runs the commands of a page as they are written, and remembers which have not run. */
export class Guide {
  readonly text: string;
  /** Each as its heading and its number below that. */
  readonly unused: Set<string>;
  private readonly sections: ReadonlyMap<string, readonly Step[]>;

  constructor(text: string) {
    this.text = text;
    this.sections = new Map(stepsByHeading(text));
    this.unused = new Set(
      [...this.sections].flatMap(([heading, steps]) => steps.map((_, i) => `${heading} ${i}`)),
    );
  }

  step(heading: string, index: number): Step {
    const step = this.sections.get(heading)?.[index];
    assert.ok(step, `block ${index} below "${heading}"`);
    this.unused.delete(`${heading} ${index}`);
    return step;
  }

  /**
   * The name of the machine replaces that of the example's node.
   * @param edit another change that the page asks for
   * @returns the standard output
   */
  async follow(
    machine: Machine,
    heading: string,
    index = 0,
    edit = (script: string) => script,
  ): Promise<string> {
    const { script, shown } = this.step(heading, index);
    const named = script.replace(/(?<=^name=|--replace )n\d/m, machine.name);
    const setting = `umask ${UMASK}; export DKVS_TIMEOUT=${PATIENT.DKVS_TIMEOUT}`;
    const output = await machine.run(`${setting}\n${edit(named)}`);
    if (shown !== null) assert.equal(output, shown);
    return output;
  }

  /** The code in the table row of this client. */
  codeFor(client: string): string {
    return new RegExp(`^\\| [^|]*${client}[^|]* \\|.*?\`(.*?)\``, 'm').exec(this.text)![1]!;
  }
}
