import { formatCount } from '../format.ts';
import type { Server } from '../server.ts';
import { Traffic } from '../state/traffic.ts';
import { byId, setText } from './dom.ts';

const LABELS = { writing: 'Stop traffic', stopping: 'Cleaning up …', ended: 'Start traffic' };

let traffic: Traffic | null = null;

/** Attaches the button that starts and stops test traffic. */
export function offerTraffic(server: Server, isConnected: () => boolean): void {
  byId('toggle-traffic').addEventListener('click', () => {
    if (traffic === null || traffic.phase === 'ended') {
      traffic = new Traffic({
        command: (line) => server.command(line),
        isConnected,
        nowMs: Date.now,
        sleep: (ms) => new Promise((resolve) => setTimeout(resolve, ms)),
      });
      void traffic.run();
    } else traffic.stop();
    showTraffic();
  });
  addEventListener('pagehide', () => {
    if (traffic === null || traffic.phase === 'ended') return;
    // The browser's Back button may bring this page back as it is.
    traffic.problem = 'You left the page.';
    void server.command(`DEL ${traffic.key}`, true);
  });
}

export function showTraffic(): void {
  if (traffic === null) return;
  const { acknowledged, checked, lost, phase, problem, refused, unknown } = traffic;
  const counts = {
    acknowledged: acknowledged.length,
    lost: lost.size,
    refused,
    unknown,
    'not checked yet': acknowledged.length - checked,
  };
  const texts = Object.entries(counts).map(([name, count]) => `${formatCount(count)} ${name}`);
  setText(byId('toggle-traffic'), LABELS[phase]);
  setText(byId('writes'), `Writes: ${texts.join(' · ')}${problem && `. Stopped: ${problem}`}`);
  byId('writes').className = lost.size > 0 || problem !== '' ? 'failure' : '';
}
