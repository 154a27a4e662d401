import type { CommandReply } from '../live-cluster.ts';
import type { Hint } from '../state/tour.ts';
import { button, byId, element } from './dom.ts';
import { type Act, actionTexts } from './node-row.ts';
import { explanationIn, waterfall } from './waterfall.ts';

const SHOWN_MAX = 100;
/** The transcript grows while its newest reply has more lines than this. */
const SHORT_LINES = 5;
/** Laying out megabytes of text blocks the page for seconds, so more is shown only on request. */
const CHARACTERS_MAX = 20_000;

const input = byId<HTMLInputElement>('line');
const history: string[] = [];
/** The position in the history of commands. The position after the last one is the new line. */
let place = 0;
let shownHint = '';

/** Attaches the event handlers of the page's command line. @param run returns the reply */
export function openPrompt(run: (line: string) => Promise<CommandReply>): void {
  const submit = (line: string) => {
    if (line !== '') show(line, run(line));
  };
  byId('prompt').addEventListener('submit', (event) => {
    event.preventDefault();
    submit(input.value.trim());
  });
  byId('explain').addEventListener('click', () => {
    const line = input.value.trim();
    submit(line === '' || /^explain\b/i.test(line) ? line : `EXPLAIN ${line}`);
  });
  input.addEventListener('keydown', (event) => {
    const step = { ArrowUp: -1, ArrowDown: 1 }[event.key];
    if (step === undefined) return;
    event.preventDefault();
    place = Math.min(Math.max(place + step, 0), history.length);
    input.value = history[place] ?? '';
  });
}

/** Shows what to try next. */
export function showHint(hint: Hint, act: Act): void {
  const { offer, text } = hint;
  if (JSON.stringify(hint) === shownHint) return;
  shownHint = JSON.stringify(hint);
  if (byId('hint').contains(document.activeElement)) input.focus();
  byId('hint').replaceChildren(text);
  if (offer === null) return;
  const isCommand = typeof offer === 'string';
  const title = isCommand ? offer : `${actionTexts[offer.action]} ${offer.node}`;
  const follow = () => {
    if (isCommand) {
      input.value = offer;
      input.focus();
    } else act(offer.node, offer.action);
  };
  byId('hint').append(button('suggestion', title, follow));
}

/** Shows a command, and the reply once it is there. */
async function show(line: string, answer: Promise<CommandReply>): Promise<void> {
  if (history.at(-1) !== line) history.push(line);
  place = history.length;
  input.value = '';
  const reply = element('div', 'reply pending', '…');
  const transcript = byId('transcript');
  transcript.prepend(element('div', 'exchange', element('div', 'typed', line), reply));
  while (transcript.children.length > SHOWN_MAX) transcript.lastElementChild!.remove();
  transcript.scrollTop = 0;
  const { outcome, text } = await answer;
  const explanation = explanationIn(text);
  reply.className = outcome === 'ok' ? 'reply' : 'reply failure';
  reply.classList.toggle('long', explanation !== null || text.split('\n').length > SHORT_LINES);
  if (explanation === null) showText(reply, text);
  else reply.replaceChildren(waterfall(explanation));
}

function showText(reply: HTMLElement, text: string): void {
  reply.replaceChildren(text.slice(0, CHARACTERS_MAX));
  if (text.length <= CHARACTERS_MAX) return;
  const showAll = () => reply.replaceChildren(text);
  reply.append('… ', button('suggestion', 'Show all', showAll));
}
