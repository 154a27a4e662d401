import type { IncomingMessage, ServerResponse } from 'node:http';
import type { SubscriberEvent, TrafficReply } from '../../page/live-cluster.ts';
import type { Address } from '../../platform/network.ts';
import { GatewayConnection } from './gateway-connection.ts';
import { httpLimits } from './limits.ts';
import { bodyOf, type Handler, sendJson } from './reply.ts';
import { loginOf, type Visitors } from './visitors.ts';

// A browser can't open a TCP connection, so these routes connect the live page's traffic to the gateway of
// a local cluster. The caller checks the token.

/** The handler of a path; null if the path isn't one of these routes. */
export function gatewayHandler(path: string, gateway: Address, visitors: Visitors): Handler | null {
  const handle = HANDLERS.get(path);
  return handle ? (request, response) => handle(request, response, gateway, visitors) : null;
}

/** All requests with the same login share a connection, so a command must neither change nor block it. */
const SHAREABLE = /^(READS INDEX )?(DEL|EXPIRE|GET|LRANGE|PUBLISH|RPUSHX?|SET) /;
const NOT_SHAREABLE: TrafficReply = {
  outcome: 'error',
  text: "ERR this route takes only the commands of the page's traffic",
  strings: [],
};

/** Runs the command in the body, whose words are separated by spaces. */
async function command(
  request: IncomingMessage,
  response: ServerResponse,
  gateway: Address,
  visitors: Visitors,
): Promise<void> {
  const line = await bodyOf(request);
  if (!SHAREABLE.test(line)) return sendJson(response, NOT_SHAREABLE);
  const words = line.split(' ');
  const visit = await visitors.visit(loginOf(request));
  sendJson(response, await visit.connectionTo(gateway).send(words).finally(visit.release));
}

/** Subscribes to the channel in the body. The response lasts as long as the subscriber's connection. */
async function subscribe(
  request: IncomingMessage,
  response: ServerResponse,
  gateway: Address,
  visitors: Visitors,
): Promise<void> {
  const channel = await bodyOf(request);
  const { release, transport } = await visitors.visit(loginOf(request));
  release();
  if (response.destroyed) return;
  response.writeHead(200, { 'Content-Type': 'text/event-stream', 'X-Accel-Buffering': 'no' });
  const tell = (event: SubscriberEvent) => {
    if (response.writableLength > httpLimits.unreadBytesMax) response.destroy();
    else response.write(`data: ${JSON.stringify(event)}\n\n`);
  };
  const connection = new GatewayConnection(transport, gateway, {
    onMessage: (message) => tell({ message }),
    // The reply to SUBSCRIBE is sent first, because it may say why the connection has ended.
    onClose: () => void confirmed.then(() => response.end()),
  });
  response.once('close', () => connection.close());
  const confirmed = connection.send(['SUBSCRIBE', channel]).then((reply) => {
    tell({ reply });
    if (reply.outcome !== 'ok') connection.close();
  });
}

const HANDLERS: ReadonlyMap<string, typeof command> = new Map([
  ['/gateway/command', command],
  ['/gateway/subscribe', subscribe],
]);
