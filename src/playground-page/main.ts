import { byId, element, ignoreSecondClicks, setText } from '../page/views/dom.ts';
import type { Action } from '../playground/actions.ts';
import type { RecordedMessage } from '../playground/recording.ts';
import { isRuleName, type RuleName } from '../playground/rules.ts';
import { SCENE_NAMES, SCENES, type SceneName, sceneAfter } from '../playground/scenes/scenes.ts';
import type { PlaybackState, Speed } from '../playground/worker-messages.ts';
import { ClusterWorker } from './cluster-worker.ts';
import { listenForShortcuts } from './shortcuts.ts';
import { Diagram } from './views/diagram.ts';
import { Inspector } from './views/inspector.ts';
import { Legend } from './views/legend.ts';
import { NodeRows } from './views/node-rows.ts';
import { Prompt, VISITOR } from './views/prompt.ts';
import { narrow } from './views/screen.ts';
import { showLinks, showMessages, showRules } from './views/side-panels.ts';
import { StoryPanel } from './views/story-panel.ts';
import { showVerdicts } from './views/verdicts.ts';

/** The shortest time between two updates of the URL, because browsers limit how often a page may change
 *  it. */
const ADDRESS_MS = 500;
const COPIED_MS = 1500;
/** What a URL without a story opens. */
const FIRST_SCENE = `scene=${sceneAfter('free')}`;

const stillness = matchMedia('(prefers-reduced-motion: reduce)');
const worker = new ClusterWorker(show, fail);
const inspector = new Inspector(act, showAgain);
const rows = new NodeRows(act, (node) => inspector.openNode(node));
const diagram = new Diagram(inspect);
const legend = new Legend();
const prompt = new Prompt((line) => {
  act(['ask', VISITOR, line]);
  worker.send({ kind: 'play', isPlaying: true });
});
const storyPanel = new StoryPanel({
  act,
  ask: (line) => prompt.run(line),
  jump: (atMs) => worker.send({ kind: 'go', atMs }),
  open: openScene,
});
const scenes = byId<HTMLSelectElement>('scene');
const moment = byId<HTMLInputElement>('moment');
/** The entry for a run of `dkvs sim` in the list of scenes. Only a link can open such a run. */
const simRun = element('option', '', 'A run of dkvs sim');

let latest: PlaybackState | null = null;
let isFirst = true;
let addressedMs = 0;
/** The last URL fragment that this page has written itself. */
let written = '';

function show(playback: PlaybackState): void {
  const { goalMs, isPlaying, scene, unread, view, without } = playback;
  if (isFirst) {
    simRun.hidden = scene !== null;
    scenes.value = scene ?? '';
    byId('try').hidden = scene === null;
    byId('notice').hidden = unread.length === 0;
    setText(
      byId('notice'),
      `These parts of the link are invalid, and were left out: ${unread.join(', ')}`,
    );
    document.title = `${scenes.selectedOptions[0]!.text} · Raft playground · DKVS`;
  }
  legend.update(view, isFirst);
  isFirst = false;
  latest = playback;
  setText(byId('headline'), view.status.headline);
  setText(byId('summary'), goalMs === null ? view.status.text : replayText(view.atMs, goalMs));
  byId('status').dataset['tone'] = view.status.tone;
  storyPanel.update(playback);
  showVerdicts(view, goTo);
  rows.update(view);
  inspector.update(playback);
  diagram.update(playback, inspector.message?.id ?? null);
  prompt.update(view);
  showMessages(view, inspect);
  showLinks(view, scene !== null, act);
  showRules(without, openScene);
  setText(byId('play'), isPlaying ? 'Pause' : 'Play');
  moment.max = `${Math.max(view.latestMs, goalMs ?? 0)}`;
  if (document.activeElement !== moment || isPlaying) moment.value = `${goalMs ?? view.atMs}`;
  setText(byId('clock'), clockText(view.atMs));
  setText(byId('proof'), `${view.events} events, hash ${view.hash}`);
  writeAddress(playback);
}

const clockText = (ms: number): string => `${(ms / 1000).toFixed(3)} s`;

const replayText = (atMs: number, goalMs: number): string =>
  `Replaying up to ${clockText(goalMs)}: ${Math.floor((100 * atMs) / goalMs)} %`;

function showAgain(): void {
  if (latest !== null && !isFirst) show(latest);
}

/** Opens a message. Time stops, because the message would soon leave the diagram. */
function inspect(message: RecordedMessage): void {
  worker.send({ kind: 'play', isPlaying: false });
  inspector.openMessage(message);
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

function goTo(atMs: number): void {
  worker.send({ kind: 'play', isPlaying: false });
  worker.send({ kind: 'go', atMs });
}

/** Opens the story in the page's URL. */
function openAddress(): void {
  const fragment = location.hash.slice(1) || FIRST_SCENE;
  if (fragment === written && latest !== null) return;
  written = fragment;
  isFirst = true;
  inspector.close();
  if (fragment.includes('at=')) setText(byId('summary'), 'The story is played up to this moment.');
  const without = new URLSearchParams(fragment).get('without') ?? '';
  worker.open(fragment, isRuleName(without) ? without : null, stillness.matches);
  worker.send({ kind: 'speed', speed: speedOf(byId<HTMLSelectElement>('speed').value) });
}

function openScene(scene: SceneName, without: RuleName | null): void {
  // Each scene gets a history entry, so that the browser's Back button returns to the previous one.
  const story = `scene=${scene}${without === null ? '' : `&without=${without}`}`;
  history.pushState(null, '', `#${story}`);
  written = '';
  openAddress();
  // The page scrolls to the top, because the button that was clicked may be far below the scene.
  scrollTo({ top: 0, behavior: stillness.matches ? 'instant' : 'smooth' });
}

const speedOf = (value: string): Speed => (value === 'auto' ? 'auto' : Number(value));

function togglePlaying(): void {
  worker.send({ kind: 'play', isPlaying: latest?.isPlaying !== true });
}

const keys: Readonly<Record<string, () => void>> = {
  ' ': togglePlaying,
  Escape: () => inspector.close(),
  ArrowLeft: () => worker.send({ kind: 'step', direction: 'back' }),
  ArrowRight: () => worker.send({ kind: 'step', direction: 'forward' }),
};

for (const [i, name] of SCENE_NAMES.entries()) {
  scenes.append(new Option(`${i === 0 ? '' : `${i}. `}${SCENES[name].title}`, name));
}
simRun.value = '';
scenes.append(simRun);
scenes.addEventListener('change', () => openScene((scenes.value || 'free') as SceneName, null));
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
listenForShortcuts(keys);
ignoreSecondClicks('.action, .link, .suggestion:not(.command), .next-scene');
byId('diagram').append(diagram.canvas.element);
narrow.addEventListener('change', showAgain);
addEventListener('hashchange', openAddress);
openAddress();
