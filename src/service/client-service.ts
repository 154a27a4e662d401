import { type Entry, EntryType } from '../base/log/entry.ts';
import { type Index, TERM_ZERO, type Term } from '../base/log/ids.ts';
import type { SnapshotInfo } from '../base/log/snapshot.ts';
import type { PeriodicPass } from '../base/periodic.ts';
import type { Reply } from '../base/replies/reply.ts';
import type { ChangedSettings } from '../kv/redis-settings.ts';
import type { Address } from '../platform/network.ts';
import { clusterDown } from '../protocol/errors.ts';
import type { ReceivedMessage } from '../protocol/peer/member-report.ts';
import type { ErrorStatus } from '../protocol/status.ts';
import type { Effects } from '../raft/effects.ts';
import type { ReplicaContext } from '../replica/replica-context.ts';
import type { Cause, Listening, ReplicaLog, Service } from '../replica/service.ts';
import { FirstAdministrator } from './access/first-administrator.ts';
import { OpenClusterNotice } from './access/open-cluster-notice.ts';
import { BusyNotices } from './connections/busy-notices.ts';
import { NodeServices } from './connections/node-services.ts';
import { Measurements } from './load/measurements.ts';
import { CountEntries } from './messages/count-entries.ts';
import { withReceivers } from './messages/receivers.ts';
import { Subscriptions } from './messages/subscriptions.ts';
import type { NodeOptions } from './options.ts';
import { Proposals } from './requests/proposals.ts';
import { Router } from './requests/router.ts';
import type { ServiceContext } from './service-context.ts';
import { SlowLog } from './timing/slow-log.ts';
import { Traces } from './timing/traces.ts';
import { type Duty, whyCantServe } from './unserved/causes.ts';

/** A turn that takes longer than this has run a slow script or command. */
const LONG_TURN_MS = 200;
const RECENT_MESSAGES_SHARE = 1 / 16;

/**
 * Serves the clients of one node. The replica calls it in each turn and for each event of the log
 * (replica/service.ts). It passes those calls on to the parts in `NodeServices`, to the `Router` of
 * requests, and to the `Proposals` that wait for their entries.
 */
export class ClientService implements Service {
  private readonly context: ServiceContext;
  private readonly proposals: Proposals;
  private readonly router: Router;
  private readonly node: NodeServices;
  private readonly openClusterNotice: OpenClusterNotice;
  private readonly busyNotices: BusyNotices;
  /** The value of `Users.changes` when the permissions of all connections were last checked. */
  private usersChanges = 0;
  private databaseCount = 1;
  /** The settings that `reviewSettings` has last seen. */
  private settings: ChangedSettings | null = null;

  constructor(replica: ReplicaContext, options: NodeOptions) {
    const { machine, view } = replica;
    const measurements = new Measurements(options.clock, machine);
    this.context = {
      ...replica,
      options,
      subscriptions: new Subscriptions(machine, options.limits, () => this.recentMessagesBytesMax),
      firstAdministrator: new FirstAdministrator(replica, options),
      traces: new Traces(options.clock, view),
      slowLog: new SlowLog(options.clock, options.log, machine, measurements),
      measurements,
    };
    this.proposals = new Proposals(view, options.requestTiming, new CountEntries(this.context));
    this.router = new Router(this.context, this.proposals);
    this.node = new NodeServices(this.context, this.router);
    this.openClusterNotice = new OpenClusterNotice(this.context);
    this.busyNotices = new BusyNotices(view, this.node.clients.connections);
  }

  get address(): Address {
    return this.node.address;
  }

  get clients(): number {
    return this.node.connections.size;
  }

  get errors(): ErrorStatus {
    return this.node.errors.status(this.context.options.clock.now());
  }

  get needsToLead(): boolean {
    return this.context.firstAdministrator.canClose;
  }

  /** Recent messages use the clients' memory, but at most half of what the clients leave free. A small
   *  share always stays, because subscribers need the messages most when links are dropped for memory. */
  private get recentMessagesBytesMax(): number {
    const { bytesMax, roomBytes, usedBytes } = this.node.clients.ledger;
    const ownBytes = this.node.subscriptions.recent.bytes;
    const freeBytes = Math.min(bytesMax, roomBytes + ownBytes) - usedBytes;
    const shareBytes = Math.max(RECENT_MESSAGES_SHARE * bytesMax, freeBytes / 2);
    return Math.min(this.node.limits.recentMessagesBytesMax, shareBytes);
  }

  leftovers(): readonly string[] {
    return this.node.clients.leftovers();
  }

  whyCantServe(duty: Duty): Cause | null {
    return whyCantServe(this.node, duty);
  }

  listen(address: Address, done: Listening): void {
    this.node.isolation.leaderMayHaveChanged();
    this.node.sentinel?.watch();
    const { clients, fences, outages } = this.node;
    outages.start({
      hasRequests: () => this.router.unanswered > 0,
      lastId: () => clients.lastId,
      readAhead: () => clients.flushAll(),
      tick: (nowMs) => fences.check(nowMs),
    });
    clients.listen(address, done);
  }

  stopListening(): void {
    this.node.clients.stopListening();
  }

  started(): void {
    this.reviewSettings();
    this.openClusterNotice.start();
  }

  close(): void {
    this.openClusterNotice.close();
    const { clients, isolation, otherNodes, outages, sentinel } = this.node;
    clients.stopListening();
    this.node.subscriptions.cursors.sendPositions(Number.POSITIVE_INFINITY);
    clients.finishAll();
    this.sendReplies();
    for (const part of [clients, isolation, sentinel, otherNodes, outages]) part?.close();
    this.context.measurements.close();
    this.router.close();
  }

  // The replica calls these methods in each turn, which is one pass of its event loop.

  beginTurn(): void {
    const { limits, outages, stats, turns } = this.node;
    stats.rate.sample(turns.readClock());
    outages.tick(turns.now());
    turns.begin(limits.commandsPerTurnMax);
  }

  timeouts(pass: PeriodicPass): void {
    const { isTurn, nowMs } = pass;
    const { proposals, router } = this;
    const { reads } = router;
    const { backups, changeReaders, clients, subscriptions, turns, waiting } = this.node;
    const { cursors, recent } = subscriptions;
    if (isTurn && recent.bytes > 0) recent.shrinkTo(this.recentMessagesBytesMax);
    if (pass.isDue(cursors.nextDeadlineMs)) cursors.run(nowMs);
    if (pass.isDue(backups.nextDeadlineMs)) backups.expire(nowMs);
    if (pass.isDue(reads.nextDeadlineMs)) reads.expire(nowMs);
    if (isTurn || pass.isDue(proposals.nextDeadlineMs)) proposals.expire(nowMs);
    if (pass.isDue(router.nextDeadlineMs)) router.expire(nowMs);
    if (!isTurn) pass.wakeAt(Math.min(clients.replyRoom.wakeAtMs, clients.fanout.wakeAtMs));
    // These end with the replies, because an entry of this turn may still serve them.
    if (!isTurn)
      pass.wakeAt(Math.min(waiting.nextDeadlineMs, turns.wakeAtMs, changeReaders.wakeAtMs));
  }

  work(nowMs: number): void {
    this.router.reads.run(nowMs);
    this.node.clients.replyRoom.run(nowMs);
    this.context.firstAdministrator.run(nowMs);
  }

  stalled(nowMs: number): void {
    this.router.forwarder.stalled(nowMs);
  }

  stillBusy(nowMs: number): void {
    this.node.outages.worked(nowMs);
    this.node.clients.trunks.stillBusy(nowMs);
  }

  wakeWaiters(): void {
    const nowMs = this.context.options.clock.now();
    if (nowMs - this.node.now() > LONG_TURN_MS) this.router.forwarder.stalled(nowMs);
    this.node.waiting.run(this.node.now());
    if (this.router.isWaiting) this.router.retry();
  }

  endTurn(): void {
    const { subscriptions, traces, turns, view } = this.context;
    if (subscriptions.hasPaused) turns.soon();
    if (traces.isActive) traces.endTurn();
    view.latencies.endTurn();
    this.busyNotices.send();
    this.node.clients.ledger.uploads.run();
    this.sendReplies();
  }

  /** Continues the commands that wait, and sends what the turn has produced. */
  private sendReplies(): void {
    const { changeReaders, clock, machine, stats, turns, waiting } = this.node;
    stats.commands.endTurn(clock);
    stats.dataBytesPeak = Math.max(stats.dataBytesPeak, machine.dataBytes);
    turns.continueDeferred();
    if (changeReaders.proceed(turns.now())) this.context.turns.soon();
    waiting.answer(turns.now());
    const { fanout } = this.node.clients;
    do turns.flush();
    while (fanout.run(turns.now()));
    fanout.endTurn();
  }

  get wantsTurn(): boolean {
    return this.node.turns.hasDeferred || this.router.isWaiting || this.router.reads.isReady;
  }

  // The replica calls these methods on events of the Raft log and on changes of leader.

  private get log(): ReplicaLog {
    return this.context.view.log!;
  }

  leaderMayHaveChanged(): void {
    this.router.leaderMayHaveChanged();
    this.node.waiting.leaderMayHaveChanged();
    const searchMs = this.node.isolation.leaderMayHaveChanged();
    this.node.sentinel?.leaderMayHaveChanged(searchMs);
  }

  heard(message: ReceivedMessage, nowMs: number): void {
    const { traces } = this.context;
    this.node.outages.heard(message.from, nowMs);
    this.node.fences.heard(message.from, nowMs);
    if (traces.isActive) traces.heard(nowMs, message, this.log.raft.status.commitIndex);
  }

  /**
   * Passes a commit index to pub/sub, which uses it to decide from which entry on messages are delivered.
   * Subscribers that were accepted before that decision may have missed messages, and are disconnected.
   */
  committed(term: Term, index: Index): void {
    const { subscriptions, turns } = this.context;
    const { start } = subscriptions;
    if (start.isKnown) return;
    const { raft } = this.log;
    if (term !== raft.status.currentTerm) return;
    const isHere = index >= raft.status.log.base.index && index <= raft.status.log.lastIndex;
    if (!start.heard(term, index, isHere ? raft.status.log.termAt(index) : TERM_ZERO)) return;
    subscriptions.startFound();
    turns.soon();
  }

  sending(effects: Effects): void {
    const { traces } = this.context;
    if (traces.isActive) traces.sending(effects);
  }

  stored(nowMs: number): void {
    const { storage, traces } = this.context;
    if (!traces.isActive) return;
    const { commitIndex, stableIndex } = this.log.raft.status;
    traces.stored(nowMs, stableIndex, storage.lastSyncMs, commitIndex);
  }

  applying(): Index | null {
    const { slowLog, subscriptions, traces, view } = this.context;
    slowLog.begin(view.isLoading);
    if (traces.isActive) traces.applying();
    return subscriptions.nextPause();
  }

  /** Called once for each entry, just before it is applied. */
  awaits(entry: Entry): boolean {
    if (entry.type === EntryType.Command) this.router.forwarder.ownResults.applying(entry.record);
    this.proposals.postpone(entry);
    return this.proposals.awaits(entry);
  }

  applied(entry: Entry, reply: Reply): void {
    const { machine, slowLog, subscriptions, traces } = this.context;
    if (entry.type === EntryType.Command) this.router.forwarder.ownResults.applied(reply);
    this.reviewUsers(false);
    this.reviewSettings();
    const { audiences } = subscriptions;
    const hasAudience = !audiences.isEmpty;
    const delivered = subscriptions.applied(entry.index);
    if (traces.isActive) traces.applied(entry);
    const request = this.proposals.requestOf(entry);
    const isCounted = request !== null && hasAudience;
    const told = isCounted ? withReceivers(reply, entry.record, audiences, delivered) : reply;
    this.proposals.applied(entry, told);
    if (entry.type === EntryType.Command) slowLog.ran(entry.record, request, reply);
    const { scriptErrors } = machine;
    if (scriptErrors.exist) this.node.errorReplies.ofScripts(request, reply, scriptErrors.take());
  }

  installed(info: SnapshotInfo): void {
    const { subscriptions } = this.context;
    this.node.waiting.stateReplaced();
    this.router.forwarder.ownResults.installed();
    this.proposals.jumped(info);
    subscriptions.jumped();
    this.reviewUsers(true);
    this.reviewSettings();
  }

  private reviewSettings(): void {
    const { machine } = this.context;
    if (machine.changedSettings === this.settings) return;
    const { changedSettings, databaseCount, idleTimeoutMs } = machine;
    this.settings = changedSettings;
    this.node.clients.idle.setTimeout(idleTimeoutMs);
    if (databaseCount === this.databaseCount) return;
    this.databaseCount = databaseCount;
    this.node.clients.databasesAdded();
  }

  /** Disconnects the clients that a change of the users concerns, even if they send nothing. */
  private reviewUsers(hasSkipped: boolean): void {
    const { machine, subscriptions } = this.context;
    if (machine.users.changes === this.usersChanges) return;
    this.usersChanges = machine.users.changes;
    this.node.clients.reviewLogins(hasSkipped);
    subscriptions.dropForbidden();
  }

  // The replica calls these methods when the node shuts down.

  get unanswered(): number {
    return this.router.unanswered;
  }

  get lastRequestMs(): number {
    return this.router.lastRequestMs;
  }

  refuseWaiting(reason: string): void {
    this.router.refuseWaiting(reason);
    this.node.clients.replyRoom.refuseAll(clusterDown(reason));
  }
}
