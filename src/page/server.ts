import type { Explanation } from '../protocol/explain.ts';
import type { TOKEN_HEADER } from './delivery.ts';
import type {
  CommandReply,
  LiveCluster,
  NodeAction,
  PastEvent,
  SubscriberEvent,
  TrafficReply,
} from './live-cluster.ts';
import { SharedFeed } from './shared-feed.ts';

/** A copy of TOKEN_HEADER that the compiler checks, so that the browser needn't load that module. */
export const tokenHeader: typeof TOKEN_HEADER = 'dkvs-token';

/**
 * Resolves a path against the page's URL. `fetch` refuses a relative one if the page's URL has a login.
 */
export const at = (path: string): URL => new URL(path, location.href);

/** A browser doesn't load a link that differs only in its token, so the page has to. */
export const reloadOnNewToken = (): void => addEventListener('hashchange', () => location.reload());

/** The page's client for the HTTP server that delivered it. */
export class Server {
  private readonly headers: Readonly<Record<string, string>>;
  /** Ends the pending requests when the page is left. A browser may keep them for its Back button. */
  private visit = new AbortController();

  /**
   * @param token the token from the link that the server has printed; without one, the page can only
   *   watch
   */
  constructor(token: string) {
    this.headers = { [tokenHeader]: token };
    addEventListener('pagehide', () => {
      this.visit.abort();
      this.visit = new AbortController();
    });
  }

  /**
   * Follows the cluster until the server refuses the visitor's login.
   * @param onLost called when the connection has ended or failed; the next attempt follows by itself
   */
  follow(onCluster: (cluster: LiveCluster) => void, onLost: () => void): Promise<void> {
    // The states depend on the token, and a proxy may serve several clusters below different paths.
    const tabs = new BroadcastChannel(`${at('live').pathname} ${this.headers[tokenHeader]}`);
    return new Promise((onRefused) => {
      const feed = new SharedFeed({
        read: (onPiece, signal) => this.readLive(onPiece, signal),
        tell: (message) => tabs.postMessage(message),
        onState: (state) => onCluster(JSON.parse(state)),
        onLost,
        onRefused,
      });
      tabs.onmessage = ({ data }) => feed.hear(data);
      addEventListener('pagehide', () => feed.giveUp());
      document.addEventListener('freeze', () => feed.giveUp());
      document.addEventListener('visibilitychange', () => document.hidden || feed.takeOver());
      void feed.takeOver();
    });
  }

  private async readLive(
    onPiece: (state: string | null) => void,
    signal: AbortSignal,
  ): Promise<'ended' | 'refused'> {
    // The events are read with `fetch`, because an EventSource can't send the token in a header.
    const response = await fetch(at('live'), { headers: this.headers, cache: 'no-store', signal });
    if (response.status === 401) return 'refused';
    // If several states arrive at once, as after a pause, only the newest is shown.
    for await (const events of eventsIn(response)) onPiece(events.at(-1) ?? null);
    return 'ended';
  }

  /** The slowest recent commands, the slowest first. */
  slowest(): Promise<readonly Explanation[]> {
    return this.get('slow');
  }

  past(): Promise<readonly PastEvent[]> {
    return this.get('past');
  }

  private async get<T>(path: string): Promise<T> {
    const response = await fetch(at(path), { headers: this.headers, cache: 'no-store' });
    if (!response.ok) throw new Error(await errorOf(response));
    return response.json();
  }

  /**
   * Runs a command. The promise never rejects.
   * @param keepalive whether the request outlives the page
   */
  command(line: string, keepalive = false): Promise<CommandReply> {
    return this.run('command', line, keepalive);
  }

  /** Runs a command on a plain connection to the gateway. The promise never rejects. */
  gatewayCommand(line: string): Promise<TrafficReply> {
    return this.run('gateway/command', line, false);
  }

  /** Subscribes through the gateway. Resolves when the connection has ended, and never rejects. */
  async subscribe(
    channel: string,
    onEvent: (event: SubscriberEvent) => void,
    signal: AbortSignal,
  ): Promise<void> {
    try {
      const init = { method: 'POST', headers: this.headers, body: channel, signal };
      for await (const events of eventsIn(await fetch(at('gateway/subscribe'), init)))
        for (const data of events) onEvent(JSON.parse(data));
    } catch (error) {
      if (!signal.aborted) console.info('The subscription ended:', error);
    }
  }

  private async run(path: string, line: string, keepalive: boolean): Promise<CommandReply> {
    const unparsed = { words: [], strings: [], isWrite: true };
    try {
      const response = await this.post(path, line, keepalive);
      if (response.ok) return await response.json();
      const outcome = response.status < 500 ? 'error' : 'unknown';
      return { ...unparsed, outcome, text: await errorOf(response) };
    } catch {
      const text = 'The server of this page doesn’t answer. The command may have been applied.';
      return { ...unparsed, outcome: 'unknown', text };
    }
  }

  /**
   * Performs an action on a node, such as killing it.
   * @throws an error with a readable message if that fails
   */
  async act(node: string, action: NodeAction): Promise<void> {
    const response = await this.post(`nodes/${encodeURIComponent(node)}/${action}`, '');
    if (!response.ok) throw new Error(await errorOf(response));
  }

  private post(path: string, body: string, keepalive = false): Promise<Response> {
    const signal = keepalive ? null : this.visit.signal;
    return fetch(at(path), { method: 'POST', headers: this.headers, body, keepalive, signal });
  }
}

export async function errorOf(response: Response): Promise<string> {
  const text = (await response.text()).trim();
  return text === '' ? `The server answered ${response.status}.` : text;
}

/** For each piece of a stream of server-sent events, the data of the events that it completes. */
async function* eventsIn(response: Response): AsyncGenerator<readonly string[]> {
  if (!response.ok || response.body === null) throw new Error(await errorOf(response));
  const parser = new EventStreamParser();
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  for (let piece = await reader.read(); !piece.done; piece = await reader.read())
    yield parser.push(piece.value);
}

/** Splits a stream of server-sent events, which arrives in pieces, into the data of the events. */
export class EventStreamParser {
  private rest = '';

  /** Takes the next piece of the stream. @returns the data of every event that is now complete */
  push(piece: string): readonly string[] {
    const events = (this.rest + piece).replaceAll('\r\n', '\n').split('\n\n');
    this.rest = events.pop()!;
    return events.map(dataOf).filter((data) => data !== '');
  }
}

function dataOf(event: string): string {
  return event
    .split('\n')
    .filter((line) => line.startsWith('data:'))
    .map((line) => line.slice('data:'.length).trimStart())
    .join('\n');
}
