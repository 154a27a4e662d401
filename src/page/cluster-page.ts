import type { CommandReply, LiveCluster, NodeAction } from './live-cluster.ts';
import { reloadOnNewToken, Server } from './server.ts';
import { EventDetector } from './state/events.ts';
import { majorityWarning } from './state/majority-warning.ts';
import { RecentSamples } from './state/recent-samples.ts';
import { Tour } from './state/tour.ts';
import { showCharts } from './views/charts.ts';
import { byId, ignoreSecondClicks, setText } from './views/dom.ts';
import { showEvents } from './views/event-list.ts';
import { showGateway } from './views/gateway-row.ts';
import { showHeadline } from './views/headline.ts';
import { NodeList } from './views/node-list.ts';
import { actionTexts } from './views/node-row.ts';
import { openPrompt, showHint } from './views/prompt.ts';
import { showSlowCommands } from './views/slow-commands.ts';
import { isTrafficRunning, offerTraffic, showTraffic } from './views/traffic-panel.ts';

/** The interval between updates of the stats. Faster changes would be hard to read. */
const STATS_MS = 250;
const ASK_SLOWEST_MS = 3000;
/** The buttons that act on the cluster. */
const ACTING = '.action, .suggestion, #toggle-traffic, #warning button';

const server = new Server(location.hash.slice(1));
const minute = new RecentSamples();
const events = new EventDetector();
const tour = new Tour();

const nodes = new NodeList(act);

let latest: LiveCluster | null = null;
let isConnected = false;

function show(cluster: LiveCluster): void {
  const nowMs = performance.now();
  const isFirst = latest === null;
  latest = cluster;
  setConnected(true);
  showHeadline(cluster);
  showGateway(cluster);
  nodes.update(cluster, nowMs);
  minute.add(cluster, nowMs);
  showEvents(events.compare(cluster, nowMs));
  for (const id of ['try', 'traffic']) byId(id).hidden = !cluster.canAct;
  byId('outdated').hidden = cluster.canAct || location.hash === '';
  byId('watching').hidden = cluster.needsToken !== true || location.hash !== '';
  if (cluster.canAct) showHint(tour.follow(cluster), act);
  if (!isFirst) return;
  showStats(cluster);
  showPast(cluster);
}

/** Shows what happened before the page was opened. */
async function showPast(first: LiveCluster): Promise<void> {
  const past = await server.past().catch(() => []);
  showEvents(events.earlier(past, first), 'earlier');
}

/** Roles and logs are shown at once, and stats a few times per second. */
function showStats(cluster: LiveCluster): void {
  showCharts(minute.samples);
  nodes.updateStats(cluster);
}

function setConnected(value: boolean): void {
  isConnected = value;
  document.body.classList.remove('starting');
  document.body.classList.toggle('lost', !value);
  setText(byId('connection'), value ? 'Live' : 'Disconnected');
  byId('lost').hidden = value;
}

function showRefusal(): void {
  setConnected(false);
  // The last state is from the moment when the nodes stopped answering this visitor.
  for (const part of document.querySelectorAll<HTMLElement>('main > *, #term'))
    part.hidden = part.id !== 'refused';
  document.title = 'DKVS';
}

async function run(line: string): Promise<CommandReply> {
  const reply = await server.command(line);
  tour.replied(reply);
  if (latest !== null) showHint(tour.follow(latest), act);
  return reply;
}

/** Acts on a node, but asks first if that would cost the majority. */
async function act(node: string, action: NodeAction): Promise<void> {
  const warning = latest && majorityWarning(latest, node, action);
  if (warning === null) return send(node, action);
  confirm(warning, `${actionTexts[action]} ${node} anyway`, () => send(node, action));
}

function confirm(warning: string, verb: string, proceed: () => void): void {
  const dialog = byId<HTMLDialogElement>('warning');
  setText(byId('risk'), warning);
  setText(byId('anyway'), verb);
  byId('cancel').onclick = () => dialog.close();
  byId('anyway').onclick = () => {
    dialog.close();
    proceed();
  };
  dialog.showModal();
}

async function send(node: string, action: NodeAction): Promise<void> {
  try {
    await server.act(node, action);
  } catch (error) {
    const text = `${node}: ${error instanceof Error ? error.message : error}`;
    showEvents([{ at: new Date(), kind: 'trouble', text }]);
  }
}

/** Asks for the slowest commands now and then, while the page is visible. */
async function showSlowest(): Promise<void> {
  if (isConnected && document.visibilityState === 'visible') {
    try {
      showSlowCommands(await server.slowest());
    } catch (error) {
      // A failure is only logged: the next attempt may succeed, and a lost server is reported elsewhere.
      console.info('No slow commands:', error);
    }
  }
  setTimeout(showSlowest, isConnected ? ASK_SLOWEST_MS : STATS_MS);
}

// The charts keep scrolling even if the cluster doesn't change.
setInterval(() => {
  showTraffic();
  if (latest === null || !isConnected) return;
  const nowMs = performance.now();
  minute.add(latest, nowMs);
  if (document.visibilityState === 'visible') showStats(latest);
}, STATS_MS);

for (const id of ['to-data', 'see-data']) byId<HTMLAnchorElement>(id).hash = location.hash;
ignoreSecondClicks(ACTING);
for (const link of document.querySelectorAll<HTMLAnchorElement>('.pages a')) {
  link.addEventListener('click', (event) => {
    if (!isTrafficRunning() || event.ctrlKey || event.metaKey || event.shiftKey) return;
    event.preventDefault();
    const warning = 'Leaving this page ends the traffic. To keep it, open the link in a new tab.';
    confirm(warning, 'Leave anyway', () => location.assign(link.href));
  });
}
reloadOnNewToken();
openPrompt(run);
offerTraffic(
  server,
  () => isConnected,
  () => latest?.gateway !== undefined,
);
server.follow(show, () => setConnected(false)).then(showRefusal);
showSlowest();
