import type { LiveCluster } from '../live-cluster.ts';
import { isUnknown, summaryOf } from '../state/summary.ts';
import { byId, setText } from './dom.ts';

/** A screen reader announces the state after it has been the same for this long. */
const ANNOUNCE_MS = 700;

let announced = '';
let announcing: ReturnType<typeof setTimeout> | undefined;

/** Says who leads, and whether anything is wrong. */
export function showHeadline(cluster: LiveCluster): void {
  const { leader, text, tone } = summaryOf(cluster);
  const title = leader !== null ? ' leads' : isUnknown(cluster) ? 'No answer' : 'No leader';
  document.title = `${leader ?? title} · DKVS`;
  byId('headline').dataset['tone'] = tone;
  byId('leader').hidden = leader === null;
  setText(byId('leader'), leader ?? '');
  setText(byId('verb'), title);
  setText(byId('summary'), text);
  setText(byId('term'), `Term ${Math.max(...cluster.nodes.map(({ term }) => term ?? 0))}`);
  announce(`${leader ?? ''}${title}. ${text}`);
}

function announce(words: string): void {
  if (words === announced) return;
  announced = words;
  clearTimeout(announcing);
  announcing = setTimeout(() => setText(byId('announcement'), words), ANNOUNCE_MS);
}
