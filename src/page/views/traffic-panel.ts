import { formatCount, formatMs } from '../format.ts';
import type { Server } from '../server.ts';
import { Messages, type MessagesHost } from '../state/messages.ts';
import { Traffic } from '../state/traffic.ts';
import { byId, setText } from './dom.ts';

const LABELS = { writing: 'Stop traffic', stopping: 'Cleaning up …', ended: 'Start traffic' };

let traffic: Traffic | null = null;

const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

/** Browsers have locks only for pages at loopback or with TLS. */
const alone: MessagesHost['alone'] = (task, signal) =>
  isSecureContext ? navigator.locks.request('dkvs-subscriber', { signal }, task) : task();

/**
 * Sends a command once no other tab's traffic has one in flight. Without a majority, a write holds one of
 * the browser's six connections until the cluster is back, and the nodes' buttons need a connection too.
 */
const inOrder = async <T>(send: () => Promise<T>): Promise<T> =>
  isSecureContext ? await navigator.locks.request('dkvs-traffic', send) : await send();

export const isTrafficRunning = (): boolean => traffic?.phase === 'writing';

/** Attaches the button that starts and stops test traffic. */
export function offerTraffic(
  server: Server,
  isConnected: () => boolean,
  hasGateway: () => boolean,
): void {
  byId('toggle-traffic').addEventListener('click', () => {
    if (traffic === null || traffic.phase === 'ended') {
      const subscribe = server.subscribe.bind(server);
      const messages = hasGateway() ? new Messages({ subscribe, alone, sleep }) : null;
      const send = (line: string) => {
        if (hasGateway()) return server.gatewayCommand(line);
        if (messages !== null)
          messages.problem ||= 'The cluster has restarted without its gateway.';
        return server.command(line);
      };
      const command = (line: string) => inOrder(() => send(line));
      traffic = new Traffic({ command, isConnected, nowMs: Date.now, sleep }, messages);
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
  const { acknowledged, checked, doubled, lost, messages, problem, refused, unknown } = traffic;
  setText(byId('toggle-traffic'), LABELS[traffic.phase]);
  setText(byId('wait'), `Longest wait: ${formatMs(traffic.longestWaitMs)}`);
  const writes = {
    acknowledged: acknowledged.length,
    lost: lost.size,
    doubled: doubled.size,
    refused,
    unknown,
    ...(traffic.isWaiting && { waiting: 1 }),
    'not checked yet': acknowledged.length - checked,
  };
  showCounts('writes', 'Writes', writes, lost.size + doubled.size, problem);
  byId('messages').hidden = !messages?.isListening;
  if (messages === null) return;
  const { missed, published, received, reconnects, repeated } = messages;
  const counts = { published: published.length, received, missed, repeated };
  const more = reconnects === 0 ? {} : { [`reconnect${reconnects > 1 ? 's' : ''}`]: reconnects };
  showCounts('messages', 'Messages', { ...counts, ...more }, missed + repeated, messages.problem);
}

function showCounts(
  id: string,
  title: string,
  counts: Readonly<Record<string, number>>,
  failures: number,
  problem: string,
): void {
  // A line is never broken between a number and its name.
  const texts = Object.entries(counts).map(([name, count]) => `${formatCount(count)}\u00a0${name}`);
  setText(byId(id), `${title}: ${texts.join(' · ')}${problem && `. Stopped: ${problem}`}`);
  byId(id).className = failures > 0 || problem !== '' ? 'failure' : '';
}
