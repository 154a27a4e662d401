import { type Denial, denialIn } from '../base/replies/denial.ts';
import type { ErrorReply } from '../base/replies/reply.ts';

/** An entry can cause any number of errors. Further kinds count as the last one. */
const KINDS_MAX = 64;

export interface ScriptError {
  readonly text: string;
  readonly denial: Denial | undefined;
  count: number;
}

/** The errors that commands have returned to the scripts of an entry that this node answers. A script may
 *  catch them, so its reply doesn't show them. They aren't replicated. */
export class ScriptErrors {
  exist = false;
  private kinds: ScriptError[] = [];

  add(reply: ErrorReply): void {
    const { kinds } = this;
    const { text } = reply;
    const denial = denialIn(reply);
    const same = kinds.find((one) => one.text === text && one.denial?.object === denial?.object);
    const kind = same ?? kinds[KINDS_MAX - 1];
    if (kind === undefined) kinds.push({ text, denial, count: 1 });
    else kind.count++;
    this.exist = true;
  }

  /** Returns the errors, and forgets them. */
  take(): readonly ScriptError[] {
    const { kinds } = this;
    this.kinds = [];
    this.exist = false;
    return kinds;
  }
}
