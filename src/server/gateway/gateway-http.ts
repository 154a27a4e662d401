import type { IncomingMessage, ServerResponse } from 'node:http';
import { CliError, ExitCode } from '../../nodejs/exit.ts';
import type { Log } from '../../platform/log.ts';
import { type Address, formatAddress } from '../../platform/network.ts';
import { type HttpServer, serveHttp } from '../http/http-server.ts';
import { METRICS_TYPE } from '../http/prometheus.ts';
import { pathOf, send, sendText, setCommonHeaders } from '../http/reply.ts';
import { gatewayMetricsText } from './gateway-metrics.ts';
import type { OpenGateway } from './open-gateway.ts';

const RETRY_MS = 1000;

type Page = (response: ServerResponse, open: OpenGateway) => void;

const PAGES: ReadonlyMap<string, Page> = new Map<string, Page>([
  ['/health/live', (response) => sendText(response, 'ok')],
  [
    '/health/ready',
    (response, { gateway: { whyNotReady } }) =>
      sendText(response, whyNotReady ?? 'ok', whyNotReady === null ? 200 : 503),
  ],
  ['/metrics', (response, open) => send(response, METRICS_TYPE, gatewayMetricsText(open))],
]);

/**
 * Serves a gateway's health checks and metrics. They show no keys, values or users, and need no login.
 * @throws CliError if it can't listen
 */
export function openGatewayHttp(address: Address, open: OpenGateway): Promise<HttpServer> {
  const answer = (request: IncomingMessage, response: ServerResponse) => {
    setCommonHeaders(response);
    const page = PAGES.get(pathOf(request));
    if (page === undefined)
      sendText(response, `A gateway serves only ${[...PAGES.keys()].join(', ')}.`, 404);
    else if (request.method === 'GET' || request.method === 'HEAD') page(response, open);
    else sendText(response.setHeader('Allow', 'GET, HEAD'), 'Use GET or HEAD.', 405);
  };
  return serveHttp(address, null, { answer, close: () => {} }).catch(({ message }: Error) => {
    const reason = message === 'EADDRINUSE' ? 'the port is in use' : message;
    throw new CliError(
      ExitCode.Other,
      `the gateway can't serve HTTP at ${formatAddress(address)}: ${reason}`,
      'choose another port with --http',
    );
  });
}

/** Like `openGatewayHttp`, but it logs a failure, and tries again until it is closed. */
export function keepOpeningHttp(
  address: Address,
  open: OpenGateway,
  log: Log,
): Pick<HttpServer, 'close'> {
  const closing = new AbortController();
  const { signal } = closing;
  const attempt = async (isFirst: boolean) => {
    if (signal.aborted) return;
    try {
      const server = await openGatewayHttp(address, open);
      if (signal.aborted) server.close();
      else signal.addEventListener('abort', () => server.close());
    } catch (error) {
      const message = `Serves programs, and keeps trying, but ${(error as Error).message}`;
      if (isFirst) log({ level: 'error', event: 'gateway-http', message, fields: {} });
      setTimeout(attempt, RETRY_MS, false).unref();
    }
  };
  void attempt(true);
  return { close: () => closing.abort() };
}
