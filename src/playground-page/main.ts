import { byId, element, setText } from '../page/views/dom.ts';
import { showHeadline } from '../page/views/headline.ts';
import { openPrompt } from '../page/views/prompt.ts';
import type { Action } from '../playground/actions.ts';
import { isRuleName, type RuleName } from '../playground/rules.ts';
import { SCENES, type SceneName } from '../playground/scenes/scenes.ts';
import type { PlaybackState, Speed } from '../playground/worker-messages.ts';
import { ClusterWorker } from './cluster-worker.ts';
import { liveClusterOf } from './live-cluster-of.ts';
import { Replies, VISITOR } from './replies.ts';
import { Board } from './views/board.ts';
import { NodeRows } from './views/node-rows.ts';
import { Links, showRules, Traffic, Verdicts } from './views/side-panels.ts';
import { StoryPanel } from './views/story-panel.ts';

/** Browsers limit how often a page may change its address. */
const ADDRESS_MS = 500;
const COPIED_MS = 1500;

const stillness = matchMedia('(prefers-reduced-motion: reduce)');
const worker = new ClusterWorker(show, fail);
const rows = new NodeRows(act);
const board = new Board((node) => rows.laneOf(node));
const storyPanel = new StoryPanel({ act, ask, open: openStory });
const traffic = new Traffic(act);
const links = new Links(act);
const verdicts = new Verdicts(goTo);
const replies = new Replies();
const scenes = byId<HTMLSelectElement>('scene');
const moment = byId<HTMLInputElement>('moment');

let latest: PlaybackState | null = null;
let isFirst = true;
let addressedMs = 0;
/** The fragment that this page has written itself. */
let written = '';

function show(playback: PlaybackState): void {
  const { isPlaying, scene, view, without } = playback;
  const cluster = liveClusterOf(view);
  if (isFirst) {
    storyPanel.open(scene, without);
    showRules(without, openStory);
    scenes.value = scene ?? '';
    byId('try').hidden = scene === null;
    document.body.classList.remove('starting');
  }
  isFirst = false;
  latest = playback;
  showHeadline(cluster);
  document.title = `${document.title} playground`;
  rows.update(view, cluster);
  board.update(playback);
  storyPanel.update(scene, without, view);
  traffic.update(view);
  links.update(view);
  verdicts.update(view);
  replies.update(view);
  setText(byId('play'), isPlaying ? 'Pause' : 'Play');
  moment.max = `${view.latestMs}`;
  if (document.activeElement !== moment || isPlaying) moment.value = `${view.atMs}`;
  setText(byId('clock'), `${(view.atMs / 1000).toFixed(3)} s`);
  setText(byId('proof'), `${view.events} events, hash ${view.hash}`);
  writeAddress(playback);
}

/** Updates the URL, so that it always reproduces what the page shows. */
function writeAddress({ isPlaying, story }: PlaybackState): void {
  const nowMs = performance.now();
  if (isPlaying && nowMs - addressedMs < ADDRESS_MS) return;
  if (written === story) return;
  addressedMs = nowMs;
  written = story;
  history.replaceState(null, '', `#${story}`);
}

function fail(reason: string): void {
  setText(byId('summary'), `The cluster of this page has stopped: ${reason}`);
}

function act(action: Action): void {
  worker.send({ kind: 'do', action });
}

function ask(line: string): void {
  byId<HTMLInputElement>('line').value = line;
  byId<HTMLFormElement>('prompt').requestSubmit();
}

function goTo(atMs: number): void {
  worker.send({ kind: 'play', isPlaying: false });
  worker.send({ kind: 'go', atMs });
}

/** Opens the story in the page's URL. */
function openAddress(): void {
  const fragment = location.hash.slice(1);
  if (fragment === written && latest !== null) return;
  written = fragment;
  isFirst = true;
  if (fragment.includes('at=')) setText(byId('summary'), 'The story is played up to this moment.');
  const without = new URLSearchParams(fragment).get('without') ?? '';
  worker.open(fragment, isRuleName(without) ? without : null, stillness.matches);
  worker.send({ kind: 'speed', speed: speedOf(byId<HTMLSelectElement>('speed').value) });
}

function openStory({
  begins,
  without,
}: {
  readonly begins: unknown;
  readonly without: RuleName | null;
}): void {
  // Each scene gets a history entry, so that the browser's Back button returns to the previous one.
  const story = `scene=${begins}${without === null ? '' : `&without=${without}`}`;
  history.pushState(null, '', `#${story}`);
  openAddress();
}

const speedOf = (value: string): Speed => (value === 'auto' ? 'auto' : Number(value));

function togglePlaying(): void {
  worker.send({ kind: 'play', isPlaying: latest?.isPlaying !== true });
}

const keys: Readonly<Record<string, () => void>> = {
  ' ': togglePlaying,
  ArrowLeft: () => worker.send({ kind: 'step', direction: 'back' }),
  ArrowRight: () => worker.send({ kind: 'step', direction: 'forward' }),
};

for (const [name, { title }] of Object.entries(SCENES)) {
  scenes.append(element('option', '', title));
  scenes.lastElementChild!.setAttribute('value', name);
}
scenes.append(element('option', '', 'A run of dkvs sim'));
(scenes.lastElementChild as HTMLOptionElement).value = '';
scenes.addEventListener('change', () => {
  openStory({ begins: (scenes.value || 'free') as SceneName, without: null });
});
byId('play').addEventListener('click', togglePlaying);
byId('back').addEventListener('click', () => keys['ArrowLeft']!());
byId('step').addEventListener('click', () => keys['ArrowRight']!());
byId('speed').addEventListener('change', ({ target }) => {
  worker.send({ kind: 'speed', speed: speedOf((target as HTMLSelectElement).value) });
});
moment.addEventListener('input', () => goTo(Number(moment.value)));
byId('copy').addEventListener('click', async () => {
  // Without a secure context, a page can't write to the clipboard.
  const text = await navigator.clipboard
    ?.writeText(location.href)
    .then(() => 'Copied')
    .catch(() => null);
  setText(byId('copy'), text ?? 'It is in the address bar');
  setTimeout(() => setText(byId('copy'), 'Copy link'), COPIED_MS);
});
addEventListener('keydown', (event) => {
  const isBusy = event.ctrlKey || event.metaKey || event.altKey;
  // Input fields handle all keys themselves, and a focused button handles the space bar.
  const users = event.key === ' ' ? 'input, select, button, summary' : 'input, select';
  const isElsewhere = (event.target as Element).closest(users) !== null;
  const key = keys[event.key];
  if (key === undefined || isBusy || isElsewhere) return;
  event.preventDefault();
  key();
});
openPrompt((line) => {
  const answer = replies.wait(line);
  act(['ask', VISITOR, line]);
  worker.send({ kind: 'play', isPlaying: true });
  return answer;
});
byId('board').append(board.canvas.element);
addEventListener('hashchange', openAddress);
openAddress();
