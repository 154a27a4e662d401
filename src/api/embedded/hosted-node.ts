import { resolve } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { formatAddress } from '../../client/address.ts';
import { withSourceLines } from '../../nodejs/source-lines.ts';
import type { LogLine } from '../../platform/log.ts';
import { markAsLeft } from '../../server/directory/left-mark.ts';
import { unlistedMembers } from '../../server/joining/join-advice.ts';
import { leaveCluster } from '../../server/joining/leave-cluster.ts';
import { runListedNode } from '../../server/joining/listed-node.ts';
import { linesLost } from '../../server/log-lines.ts';
import { filtered, LOG_LEVELS, logRecord } from '../../server/log-output.ts';
import { StartError } from '../../server/open-server.ts';
import { type NodeOwner, prepareNode, runNode } from '../../server/run-node.ts';
import type { ServeSettings } from '../../server/serve-contract.ts';
import { othersThan } from '../../server/settings/member-addresses.ts';
import { type StartedServer, startServer } from '../../server/start-server.ts';
import type { FromNode, ReadyNode, Start } from './messages.ts';
import { missingMembersAdvice, warnOfMissingMembers } from './missing-members.ts';
import { failureText, inOptionWords, settingsOf } from './options.ts';
import { awaitPredecessor } from './predecessor.ts';

/** While the program's event loop is blocked, this many messages wait for it. Further log
 *  lines are dropped. */
const UNSENT_MAX = 10_000;
const LOOK_MS = 500;

/** An embedded node in its own process. It does what the program asks, and never waits for
 *  the program. */
export class HostedNode {
  private readonly send: (message: FromNode, sent: () => void) => void;
  private readonly stops = Promise.withResolvers<string>();
  private serve: ServeSettings | null = null;
  private server: StartedServer | null = null;
  /** Whether the node may replace the member of its own name, but first tries an ordinary start. So an
   *  instance whose disk doesn't last can always have that option, also at the cluster's first start. */
  private mayBeLost = false;
  private isLeaving = false;
  private hasLeft = false;
  private unsent = 0;
  private dropped = 0;

  constructor(send: (message: FromNode, sent: () => void) => void) {
    this.send = send;
  }

  /** Runs the node. It resolves when the node has ended, and the program has been told. */
  async run(start: Start): Promise<void> {
    const ending = await this.serveUntilStopped(start).then(
      (): FromNode => ({ kind: 'stopped', hasLeft: this.hasLeft }),
      (error: Error): FromNode =>
        this.mayBeLost && error instanceof StartError && error.failure.code === 'emptied'
          ? { kind: 'lost' }
          : { kind: 'failed', reason: withSourceLines(failureText(error, this.serve)) },
    );
    await new Promise<void>((sent) => this.send(ending, sent));
  }

  stop(): void {
    this.stops.resolve('the program has asked for it');
  }

  check(): void {
    const { serve, server } = this;
    const reason = server === null ? 'The node is starting.' : server.whyNotVoting();
    const advice = reason && server && serve && missingMembersAdvice(server, serve);
    this.tell({ kind: 'checked', reason: advice ? `${reason} ${advice}` : reason });
  }

  async leave(timeoutMs: number): Promise<void> {
    const { serve, server } = this;
    try {
      if (serve === null || server === null || server.waitingFor().length > 0) {
        throw new Error("the node can't leave, because it is not a member of a cluster yet");
      }
      this.isLeaving = true;
      await leaveCluster(server, serve.self.name, timeoutMs);
      this.left(serve);
      this.stops.resolve('it has left the cluster');
    } catch (error) {
      this.isLeaving = false;
      this.tell({ kind: 'stays', reason: (error as Error).message });
    }
  }

  private async serveUntilStopped({ isLost, settings: given, waitMs }: Start): Promise<void> {
    const { settings, replaces } = settingsOf(given);
    const name = settings.text('name');
    const print = filtered(settings.word('log-level', LOG_LEVELS), (line) => this.log(line, name));
    const serve = prepareNode(settings, (line) => print(this.explained(line)), {});
    this.serve = serve;
    const startsAsUsual = !isLost && replaces === serve.self.name;
    this.mayBeLost = startsAsUsual && serve.members.length > 1;
    await awaitPredecessor(serve, waitMs);
    const owner: NodeOwner<StartedServer> = {
      stops: { first: this.stops.promise, second: new Promise(() => {}) },
      started: (server) => {
        this.server = server;
        void adviseList(server, serve);
        void warnOfMissingMembers(server, serve, () => this.server === server);
      },
      ready: (server) => this.tell({ kind: 'ready', node: readyNode(server, serve) }),
    };
    try {
      if (serve.join === null) await runListedNode(serve, startsAsUsual ? null : replaces, owner);
      else await runNode(serve, startServer, owner);
    } catch (error) {
      // The node may hear of its removal before the command has its reply.
      const isRemoved = error instanceof StartError && error.failure.code === 'removed';
      if (!isRemoved || !this.isLeaving) throw error;
      this.left(serve);
    }
  }

  /** A node that is about to take its own place needs no advice on its lost directory. */
  private explained(line: LogLine): LogLine {
    if (!this.mayBeLost || line.fields['code'] !== 'DIRECTORY_REPLACED') return line;
    const message = `${line.fields['peer']} knows this member with another data directory`;
    return { ...line, level: 'info', message };
  }

  private left({ dataDirectory }: ServeSettings): void {
    if (!this.hasLeft) markAsLeft(dataDirectory);
    this.hasLeft = true;
  }

  private log(line: LogLine, name: string): void {
    if (this.unsent >= UNSENT_MAX) {
      this.dropped++;
      return;
    }
    if (this.dropped > 0) {
      const lost = linesLost(this.dropped, 'the program was busy');
      this.tell({ kind: 'log', line: logRecord(lost, name) });
      this.dropped = 0;
    }
    const message = inOptionWords(line.message);
    this.tell({ kind: 'log', line: logRecord({ ...line, message }, name) });
  }

  private tell(message: FromNode): void {
    this.unsent++;
    this.send(message, () => this.unsent--);
  }
}

/** Warns if the options list only this node, although the cluster now has other members. */
async function adviseList(server: StartedServer, serve: ServeSettings): Promise<void> {
  if ((await unlistedMembers(server, serve)) === null) return;
  // Without a leader, the others are more likely gone than new.
  while (!server.hasLeader()) await pause(LOOK_MS, undefined, { ref: false });
  const message =
    `${serve.self.name} is no longer alone, so list the other members in \`cluster\`. If it lost its data ` +
    'directory, its present options could begin a second, empty cluster';
  serve.log({ level: 'warn', event: 'use-join', message, fields: {} });
}

function readyNode(server: StartedServer, { join, members, self, tls }: ServeSettings): ReadyNode {
  const address = formatAddress(server.address);
  const known = server.members();
  // A listed node that is not a member may belong to another cluster.
  const listed = members.filter(({ name }) => known.some((member) => member.name === name));
  const others =
    join?.nodes.map((node) => node.replace(/@\d+$/, '')) ?? othersThan(self.name, listed);
  if (tls === null) return { address, nodes: [...new Set([address, ...others])], tls };
  const needed = Object.entries(tls.files).filter(([kind]) => {
    return kind === 'ca' || tls.needsClientCertificate;
  });
  const files = Object.fromEntries(needed.map(([kind, file]) => [kind, resolve(file)]));
  // With TLS, the node is listed by the address at which others reach it, because its certificate names
  // that one.
  const nodes = [...new Set([formatAddress(self), ...others])];
  return { address, nodes, tls: { mode: tls.mode, files } };
}
