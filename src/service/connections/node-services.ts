import { Arena } from '../../base/bytes/arena.ts';
import { sha1Hex } from '../../base/bytes/sha1.ts';
import type { Limits } from '../../base/limits.ts';
import type { Prng } from '../../base/prng.ts';
import type { StateView } from '../../kv/state-view.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Address } from '../../platform/network.ts';
import type { Passwords } from '../../platform/passwords.ts';
import type { PeerAuth } from '../../protocol/peer/peer-proof.ts';
import type { NodeView } from '../../replica/node-view.ts';
import { AclLog } from '../access/acl-log.ts';
import type { FirstAdministrator } from '../access/first-administrator.ts';
import { Logins } from '../access/logins.ts';
import { Backups } from '../backups/backups.ts';
import { LogReaders } from '../backups/log-readers.ts';
import type { ClientStats, ListedClient, NodeParts } from '../caller/client.ts';
import { ChangeReaders } from '../changes/change-readers.ts';
import { Fences } from '../forwarding/fences.ts';
import { Gateways } from '../gateway/gateways.ts';
import { ErrorCounts } from '../load/error-counts.ts';
import type { Measurements } from '../load/measurements.ts';
import { Members } from '../members/member-changes.ts';
import { OtherNodes } from '../messages/other-nodes.ts';
import type { Subscriptions } from '../messages/subscriptions.ts';
import type { Router } from '../requests/router.ts';
import { Sentinel } from '../sentinel/sentinel.ts';
import type { ServiceContext } from '../service-context.ts';
import { CommandRate } from '../timing/command-rate.ts';
import { CommandStats } from '../timing/command-stats.ts';
import { ErrorStats } from '../timing/error-stats.ts';
import type { SlowLog } from '../timing/slow-log.ts';
import type { Traces } from '../timing/traces.ts';
import { Isolation } from '../unserved/isolation.ts';
import type { Outages } from '../unserved/outages.ts';
import { WaitingCommands } from '../waiting/waiting-commands.ts';
import { Clients } from './clients.ts';
import { ErrorReplies } from './error-replies.ts';
import { ForwardedUploads } from './forwarded-uploads.ts';
import { LimitNotices } from './limit-notices.ts';
import { ClientTurns } from './waits/client-turns.ts';

/** Creates and names the parts of a node that serve clients. It has no state of its own. */
export class NodeServices implements NodeParts {
  // For the handlers of commands, as described in `NodeParts`.
  readonly limits: Limits;
  readonly view: NodeView;
  readonly machine: StateView;
  readonly members: Members;
  readonly records = new Arena();
  readonly router: Router;
  readonly backups: Backups;
  readonly logReaders: LogReaders;
  readonly changeReaders: ChangeReaders;
  readonly waiting: WaitingCommands;
  readonly subscriptions: Subscriptions;
  readonly sentinel: Sentinel | null;
  readonly isolation: Isolation;
  readonly otherNodes: OtherNodes;
  readonly fences: Fences;
  readonly gateways = new Gateways();
  readonly outages: Outages;
  readonly logins: Logins;
  readonly aclLog = new AclLog();
  readonly errors: ErrorCounts;
  readonly traces: Traces;
  readonly slowLog: SlowLog;
  readonly measurements: Measurements;
  readonly clock: Clock;
  readonly runId: string;
  readonly random: Prng;
  readonly passwords: Passwords;
  readonly peerAuth: PeerAuth | null;
  readonly stats: ClientStats = {
    accepted: 0,
    refused: 0,
    inputBytes: 0,
    outputBytes: 0,
    atReset: new Map(),
    commands: new CommandStats(),
    errors: new ErrorStats(),
    rate: new CommandRate(() => this.clients.commandCount),
    dataBytesPeak: 0,
  };

  // Only for the parts of a connection.
  readonly clients: Clients;
  readonly turns: ClientTurns;
  readonly firstAdministrator: FirstAdministrator;
  readonly errorReplies: ErrorReplies;
  readonly uploads: ForwardedUploads;

  constructor(context: ServiceContext, router: Router) {
    const { machine, options, storage, turns, view } = context;
    const { follower, limits } = options;
    const clients = new Clients(options, this, context.memory);
    this.limits = limits;
    this.view = view;
    this.machine = machine;
    this.members = new Members(view);
    this.router = router;
    this.backups = new Backups(storage.snapshots, view, limits.snapshotChunkBytesMax, turns);
    this.logReaders = new LogReaders(context);
    this.changeReaders = new ChangeReaders(machine);
    this.waiting = new WaitingCommands(context);
    this.subscriptions = context.subscriptions;
    this.isolation = new Isolation(context, clients);
    this.otherNodes = new OtherNodes(context);
    this.sentinel =
      follower === 'sentinel' ? new Sentinel(context, clients, this.otherNodes, this) : null;
    this.fences = new Fences(context);
    this.logins = new Logins(context, router.reads, () => turns.soon());
    this.traces = context.traces;
    this.slowLog = context.slowLog;
    this.measurements = context.measurements;
    this.runId = sha1Hex(options.freshStartId);
    this.random = options.random;
    this.passwords = options.passwords;
    this.peerAuth = options.peerAuth;
    this.clients = clients;
    this.outages = router.outages;
    this.turns = new ClientTurns(context);
    this.clock = options.clock;
    this.firstAdministrator = context.firstAdministrator;
    this.errors = new ErrorCounts(this.stats.errors, this.measurements, this.stats.rate.total);
    this.errorReplies = new ErrorReplies(this, new LimitNotices(options.log));
    this.uploads = new ForwardedUploads(view);
  }

  get address(): Address {
    return this.clients.address;
  }

  get connections(): ReadonlySet<ListedClient> {
    return this.clients.connections;
  }

  now(): number {
    return this.turns.now();
  }
}
