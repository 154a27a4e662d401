import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Client } from '../../client/client.ts';
import { PLAYGROUND_POLICY, TOKEN_HEADER } from '../../page/delivery.ts';
import type { NodeAction } from '../../page/live-cluster.ts';
import { DataRoutes } from './data/data-routes.ts';
import { gatewayHandler } from './gateway-routes.ts';
import { httpLimits } from './limits.ts';
import { LiveFeed } from './live-feed.ts';
import { LivePage } from './live-page.ts';
import { metricsText, type NodeMetrics, statsOf } from './metrics.ts';
import { askStatus } from './node-status.ts';
import { checkAction, checkCertificate, checkHost, hasToken } from './origin.ts';
import {
  type LoadedFile,
  loadPageFiles,
  loadPlaygroundFile,
  PLAYGROUND_PATH,
} from './page-files.ts';
import { pastEvents } from './past-events.ts';
import { METRICS_TYPE } from './prometheus.ts';
import {
  bodyOf,
  type Handler,
  HttpError,
  pathOf,
  type Route,
  send,
  sendJson,
  sendText,
  setCommonHeaders,
  untilClosed,
} from './reply.ts';
import type { LocalCluster, Site } from './site.ts';
import { slowestCommands } from './slow-commands.ts';
import { accessErrorOf, loginOf, Visitors } from './visitors.ts';

type Reply = ServerResponse<IncomingMessage>;

const ACTIONS: Readonly<Record<NodeAction, true>> = {
  kill: true,
  start: true,
  freeze: true,
  continue: true,
  'cut-off': true,
  connect: true,
  replace: true,
};

/** Answers the requests to one site. */
export class Routes {
  private readonly site: Site;
  private readonly scheme: 'http' | 'https';
  private readonly needsCertificate: boolean;
  private readonly visitors: Visitors;
  private readonly files: ReadonlyMap<string, LoadedFile> = loadPageFiles();
  /** One feed for each login that has open pages. */
  private readonly feeds = new Map<string, LiveFeed>();
  private pages = 0;
  private readonly routes: ReadonlyMap<string, Route>;

  /** @param needsCertificate whether visitors need a client certificate, except for health checks */
  constructor(site: Site, scheme: 'http' | 'https', needsCertificate: boolean) {
    this.site = site;
    this.scheme = scheme;
    this.needsCertificate = needsCertificate;
    this.visitors = new Visitors(site);
    const get = (handle: Handler): Route => ({ method: 'GET', handle });
    const health = (handle: Handler): Route => ({ method: 'GET', isHealth: true, handle });
    const check = (whyNot: Site['whyNotReady']): Route =>
      health(async (_, response) => {
        const reason = await whyNot();
        sendText(response, reason ?? 'ok', reason === null ? 200 : 503);
      });
    this.routes = new Map([
      ['/live', get((request, response) => this.live(request, response))],
      ['/slow', get((request, response) => this.slow(request, response))],
      ['/past', get((request, response) => this.past(request, response))],
      ...new DataRoutes(site, scheme, this.visitors).routes,
      ['/metrics', get((request, response) => this.metrics(request, response))],
      ['/health/live', health((_, response) => sendText(response, 'ok'))],
      ['/health/ready', check(() => site.whyNotReady())],
      ['/health/voter', check(() => (site.whyNotVoting ?? site.whyNotReady)())],
    ]);
  }

  close(): void {
    this.visitors.close();
  }

  /** Answers one HTTP request. The returned promise never rejects. */
  async answer(request: IncomingMessage, response: Reply): Promise<void> {
    setCommonHeaders(response);
    try {
      const isQuestion = request.method === 'OPTIONS';
      const route = this.routeOf(pathOf(request));
      if (route?.isHealth !== true && !isQuestion) {
        if (this.needsCertificate) checkCertificate(request);
        checkHost(request, this.site.hostNames);
      }
      if (route?.isHealth !== true && this.site.isStarting?.())
        throw new HttpError(503, 'The node is starting.');
      if (route === null) throw new HttpError(404, 'There is nothing at this address.');
      const allowed = route.method === 'GET' ? 'GET, HEAD, OPTIONS' : 'POST, OPTIONS';
      if (isQuestion) {
        // HAProxy's `option httpchk` sends OPTIONS for `/`, unless it is configured with another path.
        response.writeHead(204, { Allow: allowed }).end();
        return;
      }
      const method = request.method === 'HEAD' ? 'GET' : request.method;
      if (method !== route.method) {
        throw new HttpError(405, `Only ${allowed} is possible here.`, { Allow: allowed });
      }
      await route.handle(request, response);
    } catch (error) {
      this.fail(request, response, error);
    }
  }

  private fail(request: IncomingMessage, response: Reply, error: unknown): void {
    if (response.headersSent || response.destroyed) {
      response.destroy();
      return;
    }
    const known = accessErrorOf(error);
    if (known !== null) this.visitors.forget(loginOf(request));
    const { headers, message, status } =
      known ?? (error instanceof HttpError ? error : new HttpError(503, (error as Error).message));
    for (const [name, value] of Object.entries(headers)) response.setHeader(name, value);
    if (status === 401) this.refuseLogin(request, response, message);
    else sendText(response, message, status);
  }

  /**
   * Answers a visitor who needs another login. The browser prompts for one only if the visitor has opened
   * a page or pressed "Log in". A request that a page sends by itself would hang for as long as the
   * prompt is open, so it fails at once, and the page explains why.
   */
  private refuseLogin(request: IncomingMessage, response: Reply, message: string): void {
    const { headers } = request;
    const path = pathOf(request);
    if (headers[TOKEN_HEADER] !== undefined && path !== '/data/login') {
      response.removeHeader('WWW-Authenticate');
    }
    // A visitor who cancels the prompt gets the page without any state, which links to the data.
    const page =
      path === '/' && headers.accept?.includes('text/html') ? this.files.get(path) : undefined;
    if (page === undefined) sendText(response, message, 401);
    else send(response, page.type, page.bytes, 401);
  }

  private routeOf(path: string): Route | null {
    const file = this.files.get(path);
    if (file !== undefined) {
      const handle: Handler = (request, response) => this.file(request, response, path, file);
      return { method: 'GET', handle };
    }
    if (path.startsWith(PLAYGROUND_PATH)) return this.playgroundAt(path);
    const { local } = this.site;
    return this.routes.get(path) ?? (local === null ? null : this.actionAt(path, local));
  }

  /**
   * The route of a file of the playground, which runs in the browser and gets no data from this
   * server.
   */
  private playgroundAt(path: string): Route | null {
    const found = loadPlaygroundFile(path);
    if (found === null) return null;
    return {
      method: 'GET',
      handle: (request, response) => {
        response.setHeader('Content-Security-Policy', PLAYGROUND_POLICY);
        return this.file(request, response, path, found);
      },
    };
  }

  private async file(
    request: IncomingMessage,
    response: Reply,
    path: string,
    { bytes, etag, type }: LoadedFile,
  ): Promise<void> {
    // The browser asks for a login when it opens the page. The other files are the same for everybody.
    if (path === '/') await this.admit(request);
    response.setHeader('Cache-Control', 'no-cache');
    response.setHeader('ETag', etag);
    if (request.headers['if-none-match'] === etag) response.writeHead(304).end();
    else send(response, type, bytes);
  }

  /** Whether the visitor may see the state of the nodes. If no node answers, the page says so.
   *  @throws ReplyError */
  private async admit(request: IncomingMessage): Promise<void> {
    await this.withClient(request, async (client) => {
      const questions = this.site.nodes.map(({ address }) => askStatus(client, address));
      const answer = Promise.any(questions.map((question) => question.catch(refusalOnly)));
      const refusal = await answer.catch(() => null);
      if (refusal instanceof Error) throw refusal;
    });
  }

  private async withClient<T>(
    request: IncomingMessage,
    use: (client: Client) => Promise<T>,
  ): Promise<T> {
    const visit = await this.visitors.visit(loginOf(request));
    try {
      return await use(visit.client);
    } finally {
      visit.release();
    }
  }

  private async live(request: IncomingMessage, response: Reply): Promise<void> {
    await this.admit(request);
    if (request.method === 'HEAD') {
      response.writeHead(200, { 'Content-Type': 'text/event-stream' }).end();
      return;
    }
    const login = loginOf(request);
    const visit = await this.visitors.visit(login);
    if (response.destroyed || this.pages >= httpLimits.pagesMax) {
      visit.release();
      throw new HttpError(503, 'Too many pages are open.');
    }
    let feed = this.feeds.get(login);
    if (feed === undefined) {
      feed = new LiveFeed(this.site, visit);
      this.feeds.set(login, feed);
    } else {
      visit.release();
    }
    this.show(feed, login, request, response);
  }

  private show(feed: LiveFeed, login: string, request: IncomingMessage, response: Reply): void {
    const page = new LivePage(response);
    this.pages++;
    const { local } = this.site;
    feed.add(page, local !== null && hasToken(request, local.token));
    response.once('close', () => {
      this.pages--;
      if (feed.remove(page)) this.feeds.delete(login);
    });
  }

  private async slow(request: IncomingMessage, response: Reply): Promise<void> {
    await this.withClient(request, async (client) => {
      sendJson(response, await slowestCommands(client, this.site.nodes));
    });
  }

  private async past(request: IncomingMessage, response: Reply): Promise<void> {
    await this.withClient(request, async (client) => {
      sendJson(response, await pastEvents(client, this.site.nodes));
    });
  }

  private async metrics(request: IncomingMessage, response: Reply): Promise<void> {
    await this.withClient(request, async (client) => {
      const answers = await Promise.allSettled(
        this.site.nodes.map((node) => statsOf(client, node)),
      );
      const known = answers.flatMap((answer): readonly NodeMetrics[] =>
        answer.status === 'fulfilled' ? [answer.value] : [],
      );
      const [first] = answers;
      if (known.length === 0 && first?.status === 'rejected') throw first.reason;
      send(response, METRICS_TYPE, metricsText(known));
    });
  }

  private actionAt(path: string, local: LocalCluster): Route | null {
    const post = (run: Handler): Route => ({
      method: 'POST',
      handle: (request, response) => {
        checkAction(request, this.scheme, local.token);
        return run(request, response);
      },
    });
    if (path === '/command') {
      return post(async (request, response) => {
        const line = await bodyOf(request);
        const reply = await this.withClient(request, (client) =>
          local.command(client, line, untilClosed(response)),
        );
        sendJson(response, reply);
      });
    }
    const address = local.gateway?.address;
    const handler = address && gatewayHandler(path, address, this.visitors);
    if (handler) return post(handler);
    const [, name, action = ''] = /^\/nodes\/([\w.-]+)\/([\w-]+)$/.exec(path) ?? [];
    const isKnown = this.site.nodes.some((node) => node.name === name);
    if (name === undefined || !isKnown || !isAction(action)) return null;
    return post(async (_, response) => {
      await local.act(name, action).catch((error: Error) => {
        throw new HttpError(409, error.message);
      });
      for (const feed of this.feeds.values()) feed.look();
      response.writeHead(204).end();
    });
  }
}

const isAction = (text: string): text is NodeAction => Object.hasOwn(ACTIONS, text);

/** Returns an error if it is about the visitor's login or permissions, and throws any other error. */
function refusalOnly(error: unknown): unknown {
  if (accessErrorOf(error) === null) throw error;
  return error;
}
