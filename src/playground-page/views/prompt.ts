import { byId, element } from '../../page/views/dom.ts';
import { type ClientTimes, explanationIn, waterfall } from '../../page/views/waterfall.ts';
import type { RecordedCall } from '../../playground/recording.ts';
import type { View } from '../../playground/view.ts';
import { redraw } from './redraw.ts';

/** The name of the visitor among the clients. */
export const VISITOR = 'you';

/** The playground's command line. Its transcript shows only the commands up to the displayed moment, so
 *  going back in time removes later commands and replies. */
export class Prompt {
  private readonly input = byId<HTMLInputElement>('line');
  private readonly history: string[] = [];
  /** The position in the history. The position after the last command is the new line. */
  private place = 0;
  private readonly send: (line: string) => void;

  constructor(send: (line: string) => void) {
    this.send = send;
    const { history, input } = this;
    byId('prompt').addEventListener('submit', (event) => {
      event.preventDefault();
      this.run(input.value.trim());
    });
    byId('explain').addEventListener('click', () => {
      const line = input.value.trim();
      this.run(line === '' || /^explain\b/i.test(line) ? line : `EXPLAIN ${line}`);
    });
    input.addEventListener('keydown', (event) => {
      const step = { ArrowUp: -1, ArrowDown: 1 }[event.key];
      if (step === undefined) return;
      event.preventDefault();
      this.place = Math.min(Math.max(this.place + step, 0), history.length);
      input.value = history[this.place] ?? '';
    });
  }

  run(line: string): void {
    if (line === '') return;
    if (this.history.at(-1) !== line) this.history.push(line);
    this.place = this.history.length;
    this.input.value = '';
    this.send(line);
  }

  update({ calls }: View): void {
    // The transcript has the visitor's commands, and also those of scenes and buttons whose replies are
    // too long for the board.
    const shown = calls.filter(
      ({ client, line }) => client === VISITOR || /^(EXPLAIN|MEMBER) /.test(line),
    );
    const state = shown.map(({ answeredAtMs, askedAtMs, line }) => [askedAtMs, answeredAtMs, line]);
    redraw(byId('transcript'), state, () => shown.toReversed().map(exchangeOf));
  }
}

function exchangeOf(call: RecordedCall): HTMLElement {
  const { answer, line, note } = call;
  const explanation = answer === null ? null : explanationIn(answer);
  const reply =
    explanation === null
      ? (answer ?? '…')
      : waterfall(explanation, clientTimes(call, explanation.totalUs));
  const parts = [element('div', 'typed', line), element('div', 'reply', reply)];
  if (note !== null) parts.push(element('div', 'hint', note));
  return element('div', 'exchange', ...parts);
}

/** The parts of a call outside the cluster. The request's time includes finding the leader. */
function clientTimes(call: RecordedCall, totalUs: number): ClientTimes | null {
  const { answeredAtMs, arrivedAtMs, askedAtMs } = call;
  if (arrivedAtMs === null) return null;
  const requestUs = (arrivedAtMs - askedAtMs) * 1000;
  return { requestUs, replyUs: (answeredAtMs! - arrivedAtMs) * 1000 - totalUs };
}
