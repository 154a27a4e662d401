import type { View } from '../playground/view.ts';

interface Question {
  readonly line: string;
  /** The call for this line has a higher id than this. */
  readonly afterId: number;
  readonly atMs: number;
  readonly resolve: (answer: string) => void;
}

/** The name of the visitor among the clients. */
export const VISITOR = 'you';

/** Finds the answers to what the visitor has typed. */
export class Replies {
  private questions: readonly Question[] = [];
  private view: View | null = null;

  wait(line: string): Promise<string> {
    const { view } = this;
    const afterId = Math.max(0, ...(view?.calls ?? []).map(({ id }) => id));
    return new Promise((resolve) => {
      this.questions = [...this.questions, { line, afterId, atMs: view?.atMs ?? 0, resolve }];
    });
  }

  update(view: View): void {
    this.view = view;
    this.questions = this.questions.filter(({ afterId, atMs, line, resolve }) => {
      const call = view.calls.find((one) => {
        return one.id > afterId && one.client === VISITOR && one.line === line;
      });
      if (call?.answer != null) resolve(call.answer);
      else if (view.atMs < atMs) resolve('You went back to a time before this command.');
      else return true;
      return false;
    });
  }
}
