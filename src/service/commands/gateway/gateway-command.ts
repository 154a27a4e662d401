import { byteString, bytesOf } from '../../../base/bytes/bytes.ts';
import { OLDEST_LIVE_VERSION } from '../../../base/log/feature-level.ts';
import { parseDigits } from '../../../base/numbers/digits.ts';
import { error, type Reply, simple } from '../../../base/replies/reply.ts';
import {
  asOrderedId,
  formatSessionId,
  newSessionId,
  VOID_SESSION_ID,
} from '../../../kv/sessions/session-id.ts';
import { resolveCommand } from '../../../protocol/commands/command-table.ts';
import { EARLY, SUBSCRIBING } from '../../../protocol/deliveries.ts';
import { notLoggedIn, syntaxError, tryAgain } from '../../../protocol/errors.ts';
import {
  formatState,
  GATEWAY_CLIENT_ID_MIN,
  type NewCommand,
  type NodeReport,
  parseAge,
  parseState,
  RECENT,
  REPEATS_LOGIN,
} from '../../../protocol/gateway.ts';
import {
  isTooOld,
  parseIntroduction,
  parseProgram,
} from '../../../protocol/gateway-introduction.ts';
import { Copy } from '../../../protocol/gateway-reports.ts';
import { NEW_ID_MS } from '../../../protocol/session.ts';
import { parseGreeting } from '../../../protocol/trunk/greeting.ts';
import type {
  ConnectionHandler,
  ListedClient,
  RequestingClient,
  RequestParts,
} from '../../caller/client.ts';
import { AwaitedReply } from '../../requests/awaited-reply.ts';
import { once } from '../transactions/once.ts';
import { resume, stateOf } from './connection-state.ts';
import { addressesOf, clusterHashOf, reportOf } from './node-report.ts';
import { again, answered, buffers, mayReport } from './reports.ts';
import {
  awaitConfirmation,
  awaitMessages,
  replay,
  resubscribe,
  subscribeEarly,
} from './resubscribing.ts';

// The node's side of protocol/gateway.ts.

type Handler = ConnectionHandler<
  | RequestParts
  | 'errors'
  | 'measurements'
  | 'gateways'
  | 'isolation'
  | 'random'
  | 'runId'
  | 'subscriptions'
  | 'waiting',
  ListedClient & RequestingClient
>;

/** The longest argument that a gateway sends, except in CLASSIFY and RESUBSCRIBE. */
const WORD_BYTES_MAX = 2048;
/** How long SESSION waits for the node to catch up. */
const CATCH_UP_MS = 500;
const VOID_ID = simple(VOID_SESSION_ID);

const NOT_FIRST = error('ERR GATEWAY TRUNK must be the only command of a new connection');

const TOO_OLD = error(
  `ERR this gateway is older than DKVS ${OLDEST_LIVE_VERSION}: upgrade it to use this node`,
);

const textOf = (word: Uint8Array | undefined): string =>
  word === undefined || word.length > WORD_BYTES_MAX ? '' : byteString(word);

const stateReply = (client: ListedClient): Reply => simple(formatState(stateOf(client)));

const probe: Handler = (client, services, args) => {
  const said = parseIntroduction(args);
  if (args.length === 0 || (said !== null && isTooOld(said))) return TOO_OLD;
  if (said !== null) services.gateways.probed(client.remote, said, services.now());
  const report = reportOf(services, client.probed());
  return simple(
    JSON.stringify({ ...report, takesReports: mayReport(client) } satisfies NodeReport),
  );
};

const attach: Handler = (client, { view }, [cluster, id, kindWord, ...rest]) => {
  const clientId = id === undefined ? null : parseDigits(id);
  const kind = textOf(kindWord);
  if (clientId === null || clientId < GATEWAY_CLIENT_ID_MIN) return syntaxError;
  if (kind !== 'commands' && kind !== 'relayed') return syntaxError;
  if (textOf(cluster) !== clusterHashOf(view))
    return tryAgain('this node belongs to a different cluster');
  const repeatsLogin = textOf(rest.at(-1)) === REPEATS_LOGIN;
  const age = parseAge(textOf(rest.at(repeatsLogin ? -2 : -1)));
  const program = parseProgram(rest);
  client.attach({ clientId, kind, program, age, repeatsLogin });
  return stateReply(client);
};

const trunk: Handler = (client, _services, args) => {
  const greeting = parseGreeting(args.slice(0, 3).map(textOf));
  if (greeting === null) return syntaxError;
  return client.becomeTrunk(greeting) ? null : NOT_FIRST;
};

const state: Handler = (client, services, args) => {
  const { router, view } = services;
  const reply = () => stateReply(client);
  if (textOf(args[0]) === SUBSCRIBING && client.identity.account !== null) {
    const early = textOf(args[1]) === EARLY ? subscribeEarly(client, services, reply) : null;
    return early ?? awaitMessages(client, services, reply);
  }
  const confirming = awaitConfirmation(client, services, reply);
  if (confirming !== null) return confirming;
  const isFollower = view.leader !== null && view.role !== 'leader';
  const mustCatchUp = args.length > 0 && isFollower && client.identity.account !== null;
  const hasCaughtUp = mustCatchUp ? router.reads.beginCatchUp() : null;
  if (hasCaughtUp === null) return stateReply(client);
  return new AwaitedReply(services.now() + router.timing.electionWaitMs, (_nowMs, isLate) =>
    isLate || hasCaughtUp() ? stateReply(client) : null,
  );
};

function newId({ machine, random }: Parameters<Handler>[1]): Reply {
  const id = newSessionId(machine.clockMs, machine.lastApplied, [random.u32(), random.u32()]);
  return simple(formatSessionId(asOrderedId(id)));
}

/** The cluster may refuse the id of a node that is far behind. A write in doubt would then lose its
 *  outcome, because the refusal looks as if the session had been forgotten. */
const session: Handler = ({ identity }, services, [word]) => {
  // A real id would tell how long the log is.
  if (identity.account === null) return VOID_ID;
  const { view } = services;
  const isRecent = () =>
    view.role === 'leader' ? view.isSettled : (view.stateAgeMs ?? NEW_ID_MS) < NEW_ID_MS;
  if (textOf(word) !== RECENT || isRecent()) return newId(services);
  if (view.leader === null) return VOID_ID;
  return new AwaitedReply(services.now() + CATCH_UP_MS, (_nowMs, isLate) =>
    isLate || isRecent() ? newId(services) : null,
  );
};

const outcome: Handler = (client, services, [id, number]) => {
  if (client.identity.account === null) return notLoggedIn;
  const sequence = number === undefined ? null : parseDigits(number);
  if (sequence === null) return syntaxError;
  const words = ['ONCE', textOf(id), `${sequence}`, 'ACK', `${sequence - 1}`];
  return once(client, services, words.map(bytesOf));
};

const reject: Handler = ({ dispatcher, transaction }, _services, [name, text]) => {
  if (!/^ERR [ -~]*$/.test(textOf(text))) return syntaxError;
  transaction.arrived(name!);
  dispatcher.rejectRequest([name!], error(textOf(text)));
  return null;
};

const classify: Handler = ({ dispatcher, transaction }, _services, args) => {
  if (args.length === 0) return syntaxError;
  const spec = resolveCommand(args);
  if ('kind' in spec) {
    transaction.arrived(args[0]!);
    dispatcher.rejectUnknown(args, spec);
    return null;
  }
  const kind: NewCommand = spec.where !== 'connection' && spec.waiting === null ? 'write' : 'relay';
  return simple(kind);
};

const HANDLERS: ReadonlyMap<string, Handler> = new Map(
  Object.entries<Handler>({
    PROBE: probe,
    MEMBERS({ activity, identity }, { view }) {
      if (identity.account !== null) return simple(addressesOf(view));
      // A gateway first tries without a login. That is no error of a program.
      activity.sent.arrived({ name: null, inner: [], copy: Copy.Failed, hasRun: true });
      return notLoggedIn;
    },
    TRUNK: trunk,
    ATTACH: attach,
    STATE: state,
    RESUME(client, services, [text]) {
      const earlier = parseState(textOf(text));
      return earlier === null ? syntaxError : resume(client, services, earlier);
    },
    RESUBSCRIBE: resubscribe,
    REPLAY: replay,
    SESSION: session,
    OUTCOME: outcome,
    REJECT: reject,
    CLASSIFY: classify,
    AGAIN: again,
    ANSWERED: answered,
    BUFFERS: buffers,
  }),
);

export const gateway: Handler = (client, services, args) => {
  const handler = HANDLERS.get(textOf(args[1]).toUpperCase());
  return handler === undefined ? syntaxError : handler(client, services, args.slice(2));
};
