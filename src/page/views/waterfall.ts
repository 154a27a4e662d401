import type { ExplainedStep, Explanation, StepName } from '../../protocol/explain.ts';
import { formatMs } from '../format.ts';
import { element } from './dom.ts';

const texts: Record<StepName, string> = {
  queued: 'waits for earlier writes',
  appended: 'adds it to the log',
  disk: 'writes it to disk',
  network: 'network to',
  follower: 'network and disk of',
  quorum: 'counts the majority',
  applied: 'applies it',
  replied: 'writes the reply',
};

const kinds: Record<StepName, 'disk' | 'network' | 'work'> = {
  queued: 'work',
  appended: 'work',
  disk: 'disk',
  network: 'network',
  follower: 'network',
  quorum: 'work',
  applied: 'work',
  replied: 'work',
};

/** The time that a client waited before the leader got its command, and after the leader's reply. */
export interface ClientTimes {
  readonly requestUs: number;
  readonly replyUs: number;
}

/**
 * Where one command spent its time: a bar for each step, below each other.
 * @param client null if only the leader's part is known
 */
export function waterfall(
  explanation: Explanation,
  client: ClientTimes | null = null,
): HTMLElement {
  const { steps, totalUs, messages, fsyncs, bytes, batch, leader } = explanation;
  const { requestUs, replyUs } = client ?? { requestUs: 0, replyUs: 0 };
  const waitedUs = requestUs + totalUs + replyUs;
  const endUs = Math.max(waitedUs, ...steps.map(({ toUs }) => requestUs + toUs), 1);
  const leaderRows = (counts: boolean) =>
    steps
      .filter((step) => step.counts === counts)
      .map((step) => {
        const [fromUs, toUs] = [requestUs + step.fromUs, requestUs + step.toUs];
        return stepRow({ ...step, fromUs, toUs }, endUs);
      });
  const clientRows = (text: string, node: string, fromUs: number, toUs: number) =>
    client === null
      ? []
      : [stepRow({ name: 'network', node, fromUs, toUs, counts: true }, endUs, text)];
  const rows = [
    ...clientRows('request to', leader, 0, requestUs),
    ...leaderRows(true),
    ...clientRows('reply to the', 'client', requestUs + totalUs, waitedUs),
    ...leaderRows(false),
  ];
  const total =
    client === null
      ? `${formatMs(totalUs / 1000)} in total`
      : `${formatMs(waitedUs / 1000)} for the client, and ${formatMs(totalUs / 1000)} of them in the cluster`;
  const shared = batch > 1 ? `, shared by ${batch} commands` : '';
  const costs = `${plural(messages, 'message')} and ${plural(fsyncs, 'disk sync')}${shared}; ${bytes} bytes in the log`;
  const pale = steps.every(({ counts }) => counts)
    ? ''
    : ' Pale steps ran in parallel, and added no time.';
  return element(
    'div',
    'waterfall',
    element('ol', 'steps', ...rows),
    element('p', 'costs', `${total}: ${costs}.${pale}`),
  );
}

/** Draws the steps that the client waited for as the parts of a single bar. */
export function timeBar({ steps, totalUs }: Explanation): HTMLElement {
  const bar = element('span', 'time-bar');
  for (const step of steps) {
    if (step.counts) bar.append(piece(step, Math.max(totalUs, 1)));
  }
  return bar;
}

function stepRow(step: ExplainedStep, endUs: number, text = texts[step.name]): HTMLElement {
  const lane = element('span', 'lane', piece(step, endUs));
  const time = element('span', 'step-time', formatMs((step.toUs - step.fromUs) / 1000));
  const node = element('b', '', step.node);
  const words = kinds[step.name] === 'network' ? [`${text} `, node] : [node, ` ${text}`];
  const name = element('span', 'step-name', ...words);
  return element('li', step.counts ? 'step' : 'step aside', name, lane, time);
}

function piece({ name, fromUs, toUs }: ExplainedStep, endUs: number): HTMLElement {
  const made = element('span', `piece ${kinds[name]}`);
  // The content security policy forbids style attributes, but allows setting properties.
  made.style.setProperty('--from', String(fromUs / endUs));
  made.style.setProperty('--size', String((toUs - fromUs) / endUs));
  return made;
}

const plural = (count: number, word: string): string => `${count} ${word}${count === 1 ? '' : 's'}`;

/** Parses a reply to EXPLAIN; null if the text is any other reply. */
export function explanationIn(text: string): Explanation | null {
  if (!text.startsWith('{')) return null;
  try {
    const value = JSON.parse(text);
    return Array.isArray(value.steps) && typeof value.totalUs === 'number' ? value : null;
  } catch {
    return null;
  }
}
