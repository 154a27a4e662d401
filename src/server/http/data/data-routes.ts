import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Client } from '../../../client/client.ts';
import { ReplyError, UnknownOutcomeError } from '../../../client/errors.ts';
import type { DataAccess, DataCalls, QueryOf, ReplyOf } from '../../../page/data/messages.ts';
import { checkAction, checkOwnPage, hasToken } from '../origin.ts';
import { bodyOf, HttpError, type Route, sendJson, untilClosed } from '../reply.ts';
import type { Site } from '../site.ts';
import { accessErrorOf, loginOf, needsLogin, type Visit, type Visitors } from '../visitors.ts';
import { databaseOf, databasesWithKeys } from './databases.ts';
import { applyEdit } from './edits.ts';
import { factsOf, scanKeys } from './keys.ts';
import { dataLimits } from './limits.ts';
import { readMemory } from './memory.ts';
import { hasCode, NodeReader } from './node-reader.ts';
import { Pacer } from './pacer.ts';
import { queryIn } from './queries.ts';
import { editJob, readQueue } from './queues.ts';
import { readValue } from './values.ts';

/**
 * Serves the data page. Every read and every edit is an ordinary command with the visitor's login, so the
 * nodes decide what the visitor may see and change. This server only adds who may ask at all:
 *
 * - Reading needs a login that the nodes have accepted, or the token of a local cluster. The HTTP port is
 *   often open to more machines than the client port, so a cluster without users shows no data otherwise.
 * - Editing needs the token, as the page's command line does.
 */
export class DataRoutes {
  readonly routes: readonly (readonly [string, Route])[];
  private readonly site: Site;
  private readonly scheme: string;
  private readonly visitors: Visitors;
  private readonly pacer = new Pacer();

  constructor(site: Site, scheme: string, visitors: Visitors) {
    this.site = site;
    this.scheme = scheme;
    this.visitors = visitors;
    this.routes = [
      this.route('GET', 'access', (request) => this.access(request)),
      this.route('GET', 'login', (request) => this.login(request)),
      this.route('GET', 'databases', (request) =>
        this.asReader(request, ({ client }) => databasesWithKeys(client)),
      ),
      this.reading('keys', scanKeys),
      this.reading('facts', (reader, { keys }) =>
        Promise.all(keys.map((key) => factsOf(reader, key).catch(hiddenIfRefused))),
      ),
      this.reading('value', readValue),
      this.reading('queue', readQueue),
      this.route('POST', 'memory', (request, response) =>
        this.asReader(request, async ({ client }) => {
          const query = queryIn('memory', await bodyOf(request));
          return readMemory(client, site.nodes, query, untilClosed(response));
        }),
      ),
      this.changing('edit', applyEdit),
      this.changing('job', editJob),
    ];
  }

  private route(
    method: Route['method'],
    name: string,
    answer: (request: IncomingMessage, response: ServerResponse) => Promise<unknown>,
  ): readonly [string, Route] {
    const handle: Route['handle'] = async (request, response) => {
      checkOwnPage(request);
      sendJson(response, await answer(request, response));
    };
    return [`/data/${name}`, { method, handle }];
  }

  private reading<Name extends keyof DataCalls>(
    name: Name,
    read: (reader: NodeReader, query: QueryOf<Name>) => Promise<ReplyOf<Name>>,
  ): readonly [string, Route] {
    return this.route('POST', name, (request) =>
      this.asReader(request, async ({ clientIn }) => {
        const query = queryIn(name, await bodyOf(request, dataLimits.queryBytesMax));
        const reader = new NodeReader(clientIn(databaseOf(request)));
        return this.pacer.run(reader, async () =>
          request.socket.destroyed ? null : read(reader, query),
        );
      }),
    );
  }

  private changing<Name extends keyof DataCalls>(
    name: Name,
    change: (client: Client, query: QueryOf<Name>) => Promise<ReplyOf<Name>>,
  ): readonly [string, Route] {
    return this.route('POST', name, async (request) => {
      const { local } = this.site;
      if (local === null) throw new HttpError(403, 'The page of a node can only show data.');
      checkAction(request, this.scheme, local.token);
      const query = queryIn(name, await bodyOf(request, dataLimits.editBytesMax));
      return this.asReader(request, ({ clientIn }) => change(clientIn(databaseOf(request)), query));
    });
  }

  private hasToken(request: IncomingMessage): boolean {
    const { local } = this.site;
    return local !== null && hasToken(request, local.token);
  }

  private async access(request: IncomingMessage): Promise<DataAccess> {
    const { user, release } = await this.visitors.visit(loginOf(request));
    release();
    const canEdit = this.hasToken(request);
    return { user, canRead: canEdit || user !== null, canEdit };
  }

  /** Makes the browser ask for a user and a password. The token is no substitute, because the nodes may
   *  refuse clients without a login. */
  private login(request: IncomingMessage): Promise<DataAccess> {
    return this.asReader(request, () => this.access(request), false);
  }

  /**
   * Runs `use` with the visitor's client.
   * @throws HttpError unless the visitor may read data
   */
  private async asReader<T>(
    request: IncomingMessage,
    use: (visit: Visit) => Promise<T>,
    acceptsToken = true,
  ): Promise<T> {
    const login = loginOf(request);
    const visit = await this.visitors.visit(login);
    try {
      if (visit.user !== null || (acceptsToken && this.hasToken(request))) return await use(visit);
      // The login is dropped from the cache, so that the next request tries it again: its user may be
      // created in a moment.
      if (login !== '') this.visitors.forget(login);
      throw needsLogin('Data is shown only to a user who has logged in.');
    } catch (error) {
      throw httpErrorOf(error);
    } finally {
      visit.release();
    }
  }
}

/** Returns null for the error about a key that the user may not see, or that is too long to exist, so
 *  that one such key doesn't fail a whole list. Other errors are thrown. */
function hiddenIfRefused(error: unknown): null {
  const { message } = error as Error;
  if (error instanceof ReplyError && /^(NOPERM No perm|ERR .*\bkey\b)/.test(message)) return null;
  throw error;
}

function httpErrorOf(error: unknown): unknown {
  if (error instanceof UnknownOutcomeError) {
    return new HttpError(503, `The change may have been saved: ${error.message}`);
  }
  if (!(error instanceof ReplyError)) return error;
  // The page shows a missing permission next to the key, instead of asking for another login.
  if (hasCode(error, 'NOPERM')) return new HttpError(403, error.message);
  return accessErrorOf(error) === null ? new HttpError(422, error.message) : error;
}
