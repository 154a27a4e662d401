import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { listed } from '../../base/texts.ts';
import { formatAddress } from '../../client/address.ts';
import type { Client } from '../../client/client.ts';
import { ask, askAll, type MemberStatus } from '../../client/members/member-reports.ts';
import type { Login } from '../../client/transport.ts';
import { CliError, ExitCode } from '../../nodejs/exit.ts';
import { type LocalTls, localTls, NO_TLS } from '../../nodejs/tls/local-certificates.ts';
import { isAccessError } from '../../protocol/access-errors.ts';
import { ListenError } from '../../server/gateway/gateway-listeners.ts';
import type { OpenGateway } from '../../server/gateway/open-gateway.ts';
import type { LocalGateway } from '../../server/http/site.ts';
import { NO_ADMINISTRATOR } from '../../server/settings/admin-password.ts';
import type { MemberAddress } from '../../server/settings/member-addresses.ts';
import { localPeerSecret, NO_OLD_SECRET } from '../../server/settings/peer-secret.ts';
import { secureClient } from '../connect.ts';
import { type Io, paint, type Style } from '../output/io.ts';
import { LivePanel } from '../output/live-panel.ts';
import { isMemberDirectory } from '../wal/directory.ts';
import { controlCommand } from './cluster-commands.ts';
import { ClusterLogs } from './cluster-logs.ts';
import { greeting } from './greeting.ts';
import { type LocalGatewayOptions, openLocalGateway } from './local-gateway.ts';
import {
  type HttpPort,
  type LocalPage,
  NO_HTTP,
  openLocalPage,
  whyNotReady,
} from './local-page.ts';
import { portProblem } from './local-ports.ts';
import { logFolder } from './log-file.ts';
import { LostNodes } from './lost-nodes.ts';
import { doneText, NodeControl } from './node-control.ts';
import { type Announcement, announceRunning, type Control } from './running-cluster.ts';
import { exitText, type NodeExit, Supervisor, type SupervisorOptions } from './supervisor.ts';

const HOST = '127.0.0.1';
/** The gateway's name in the logs. */
const GATEWAY = 'gateway';
/** How often each node is asked for its status, and how long it has to answer. */
const LOOK_MS = 500;
/** The greeting waits at most this long for the first leader. */
const FIRST_LEADER_MS = 10_000;
const FIRST_LEADER_LOOK_MS = 50;
/** A start in the background fails if the running nodes don't serve after this long. */
const SERVING_MS = 60_000;
/** After Ctrl-C, the gateway gets this long to finish its commands before the nodes stop. */
const GATEWAY_STOP_MS = 500;
/** Restarts the nodes that are down, for scripts that have only the process id. */
const RESTART_SIGNAL = 'SIGUSR2';

export interface LocalClusterOptions {
  readonly members: readonly MemberAddress[];
  readonly directory: string;
  readonly io: Io;
  /** Additional flags for `dkvs serve` of every node. */
  readonly flags?: readonly string[];
  /** The Sentinel port of the first node; 0 or absent: the nodes have none. */
  readonly sentinelPort?: number;
  /** The gateway for Redis programs; null or absent if it is off. */
  readonly gateway?: LocalGatewayOptions | null;
  readonly isTls?: boolean;
  /** The port of the live page; null or absent if the page is off. */
  readonly http?: HttpPort | null;
  /** The flags that name the nodes' administrator; null or absent if they get none. */
  readonly adminFlags?: readonly string[] | null;
  /** The login with which the panel asks the nodes for their state. */
  readonly login?: Login | null;
  readonly nodes?: Pick<SupervisorOptions, 'program' | 'onPid'>;
  /** Present if the cluster has no terminal (background.ts). */
  readonly background?: { onServing(): void };
}

/** The life of `dkvs cluster`: starts the nodes, shows their state, and offers a remedy when one fails. */
export class LocalCluster {
  private readonly io: Io;
  private readonly directory: string;
  private readonly panel: LivePanel;
  private readonly supervisor: Supervisor;
  private readonly client: Client;
  private readonly tls: LocalTls;
  private readonly login: Login | null;
  private readonly isClosed: boolean;
  private readonly lost: LostNodes;
  private readonly nodes: NodeControl;
  private readonly logs: ClusterLogs;
  private readonly background: LocalClusterOptions['background'];
  private readonly stopRequest: PromiseWithResolvers<void> = Promise.withResolvers();
  private announcement: Announcement | null = null;
  /** The lost nodes that the user has been told about. */
  private readonly reported: Set<string> = new Set();
  private page: LocalPage | null = null;
  private localGateway: (OpenGateway & { readonly port: number }) | null = null;
  /** Why nodes have ended, by name. */
  private readonly down: Map<string, string> = new Map();
  /** The nodes that have ended by themselves, and weren't started again. */
  private readonly failed: Set<string> = new Set();
  private isStarted = false;
  private isStopping = false;

  constructor(options: LocalClusterOptions) {
    const { members, directory, io, flags, nodes, isTls = false, login = null } = options;
    const { sentinelPort = 0 } = options;
    this.io = io;
    this.directory = directory;
    this.background = options.background;
    this.panel = new LivePanel(io);
    this.logs = new ClusterLogs(directory, (text, style) => this.showProblem(text, style));
    const secretFile = localPeerSecret(directory);
    const tls = isTls ? localTls(join(directory, 'tls')) : NO_TLS;
    this.tls = tls;
    if (!isTls && existsSync(join(directory, 'tls')))
      io.stderr.write(`dkvs: ${directory} has certificates, but TLS is off without --tls\n`);
    this.supervisor = new Supervisor({
      members,
      directory,
      flags: (member) => [
        `--peer-secret-file=${secretFile}`,
        NO_OLD_SECRET,
        ...(options.adminFlags ?? NO_ADMINISTRATOR),
        ...tls.flags,
        ...NO_HTTP,
        // One address from a variable or a file can't be right for all nodes.
        '--announce=off',
        '--announce-sentinel=off',
        `--sentinel-port=${sentinelPort === 0 ? 'off' : sentinelPort + members.indexOf(member)}`,
        ...(flags ?? []),
      ],
      ...nodes,
      onPid: (name, pid) => {
        this.failed.delete(name);
        nodes?.onPid?.(name, pid);
      },
      onExit: (name, exit) => this.nodeEnded(name, exit),
      onLogLine: (name, line) => this.logs.add(name, line),
      hintAfterFailedStart: (name, lastLines) => this.remedyFor(name, lastLines),
    });
    this.login = login;
    this.isClosed = Boolean(options.adminFlags);
    this.lost = new LostNodes(this.supervisor, tls.client);
    this.client = secureClient({ tls: tls.client, login }, { nodes: members.map(formatAddress) });
    this.nodes = new NodeControl(this.supervisor, this.lost, this.client);
  }

  /** Starts serving the live page. @throws CliError if the port is in use */
  async openPage(port: HttpPort): Promise<void> {
    this.page = await openLocalPage(
      port,
      this.directory,
      {
        supervisor: this.supervisor,
        lost: this.lost,
        gateway: () => this.gatewayOfPage,
        replace: (name) => this.replace(name, null),
      },
      this.tls,
      this.client,
    );
  }

  /**
   * Opens the gateway for Redis programs, or warns if its port is taken.
   * @param reserved the ports that the nodes are about to open
   */
  async openGateway(options: LocalGatewayOptions, reserved: readonly number[]): Promise<void> {
    const { port } = options;
    const warn = (code: string) => {
      this.io.stderr.write(
        `dkvs: ${portProblem(port, code)}, so the cluster runs without its gateway\n` +
          '  choose another port with --gateway-port\n',
      );
      return null;
    };
    this.logs.open([GATEWAY]);
    const log = this.logs.logOf(GATEWAY);
    const { supervisor, tls } = this;
    this.localGateway = reserved.includes(port)
      ? warn('EADDRINUSE')
      : await openLocalGateway(options, supervisor.members, tls.files, log).then(
          (open) => ({ ...open, port }),
          (error) => (error instanceof ListenError ? warn(error.code) : Promise.reject(error)),
        );
  }

  /** Runs until it is told to stop, or until all nodes have ended. @returns the exit code. */
  async run(): Promise<number> {
    const stopped = this.stopRequest.promise;
    const release = this.io.onStop(() => {
      // A second Ctrl-C kills the nodes without waiting for pending requests.
      if (this.isStopping) void this.supervisor.killAll();
      this.stop();
    });
    try {
      const lost = this.lost.look();
      if (this.lost.spare < 0) throw this.lost.majorityError();
      this.announcement = await announceRunning(this.directory, this.places, this.control);
      if (this.isOutOfReach) {
        const message = `can't write running.json in ${this.directory}, which dkvs cluster stop needs`;
        throw new CliError(ExitCode.Other, message, 'start the cluster without --background');
      }
      this.logs.open(this.supervisor.names);
      const started = this.supervisor.startAll(lost).then(() => this.greet());
      await Promise.race([started, stopped]);
      if (!this.isStopping) await this.watch(stopped);
    } finally {
      this.stop();
      this.client.close();
      this.page?.close();
      await this.localGateway?.stop({ timeoutMs: GATEWAY_STOP_MS, successorWaits: false });
      await this.supervisor.stopAll();
      this.localGateway?.close();
      this.logs.close();
      process.off(RESTART_SIGNAL, this.restartNodes);
      release();
      this.announcement?.withdraw();
    }
    if (this.hasFailed) throw new CliError(ExitCode.Other, 'all nodes have ended');
    this.panel.end(`Stopped. ${this.dataText}`);
    return ExitCode.Ok;
  }

  private stop(): void {
    this.isStopping = true;
    this.lost.close();
    this.nodes.close();
    this.stopRequest.resolve();
  }

  /** Whether the cluster has no terminal, and no command can find it. Then it must not keep running. */
  private get isOutOfReach(): boolean {
    return this.background !== undefined && this.announcement?.exists() === false;
  }

  /** Says what the data directory holds. */
  private get dataText(): string {
    const { directory, supervisor } = this;
    const gone = supervisor.names.filter(
      (name) => !isMemberDirectory(supervisor.dataDirectory(name)),
    );
    if (gone.length === 0) return `The data is kept in ${directory}.`;
    if (gone.length === supervisor.names.length)
      return `${directory} holds no data, so the next start begins an empty cluster.`;
    return `${directory} holds the data of ${listed(supervisor.others(...gone))}, but not of ${listed(gone)}.`;
  }

  private commandTo(words: string): string {
    return controlCommand(this.io, this.directory, words);
  }

  /** The node's own remedy is for someone who runs `dkvs serve`, so a replacement is translated. */
  private remedyFor(name: string, lastLines: readonly string[]): string {
    const needsReplacement = lastLines.some((line) => line.includes(`--replace ${name} `));
    if (!needsReplacement || this.lost.spare <= 0)
      return `its log is in ${logFolder(this.directory)}`;
    return (
      `To give ${name} a new copy of the data, move ${this.supervisor.dataDirectory(name)} to a different ` +
      `place, and keep it. Then, while the cluster runs: ${this.commandTo(`replace ${name}`)}`
    );
  }

  /** Carries out `dkvs cluster kill` and the like. */
  private readonly control: Control = async ({ action, name, login }) => {
    if (name === null) {
      this.stop();
      // The end of the connection is the reply.
      return await new Promise<never>(() => {});
    }
    if (action === 'replace') return await this.replace(name, login).then(() => name);
    if (!this.isStarted) {
      const hint = 'wait until it serves; dkvs cluster --background returns only then';
      throw new CliError(ExitCode.Unavailable, 'the cluster is still starting', hint);
    }
    const node = await this.nodes.act(action, name);
    // `nodeEnded` reports the end of a node.
    if (action !== 'kill' && action !== 'stop') this.panel.say(doneText(action, node));
    return node;
  };

  private get redisUrl(): string | null {
    const scheme = this.tls.authority === null ? 'redis' : 'rediss';
    return this.localGateway && `${scheme}://${HOST}:${this.localGateway.port}`;
  }

  private get gatewayOfPage(): LocalGateway | undefined {
    const { localGateway, redisUrl: url } = this;
    if (localGateway === null || url === null) return undefined;
    const state = () => {
      const { isForwarded, leader } = localGateway.gateway.stats;
      return { url, leader, isForwarded };
    };
    return { address: { host: HOST, port: localGateway.port }, state };
  }

  private get places(): readonly string[] {
    return [
      `nodes:           ${this.supervisor.addresses.join(' ')}`,
      ...(this.redisUrl === null ? [] : [`Redis programs:  ${this.redisUrl}`]),
      ...(this.page === null ? [] : [`live page:       ${this.page.url}`]),
    ];
  }

  /** Whether all nodes have exited by themselves. A node that was killed from the live page doesn't
   *  count, because it can be restarted there. */
  private get hasFailed(): boolean {
    const { failed, lost, supervisor } = this;
    return supervisor.names.every(
      (name) => failed.has(name) || (lost.names.includes(name) && !supervisor.isRunning(name)),
    );
  }

  /**
   * Waits for a leader, and has it hand over to n1, so that clients that can't follow a redirect work on
   * the first port. Returns null if there is no leader in time, or if the nodes demand a login.
   */
  private async firstLeader(): Promise<MemberAddress | null> {
    const { members, addresses } = this.supervisor;
    const endMs = performance.now() + FIRST_LEADER_MS;
    let isSettled = this.lost.names.includes(members[0]!.name);
    while (!this.isStopping && performance.now() < endMs) {
      const replies = await Promise.all(addresses.map((one) => ask(this.client, one, LOOK_MS)));
      const at = replies.findIndex(
        (one) => typeof one !== 'string' && one.status.role === 'leader',
      );
      if (at === 0 || (at > 0 && isSettled)) return members[at]!;
      if (at > 0) {
        // Only a missing permission is final. A transfer also fails while n1 is still connecting.
        isSettled = await this.client.command(['TRANSFER', members[0]!.name]).then(
          () => true,
          (error: Error) => isAccessError(error.message),
        );
      }
      if (replies.some((one) => typeof one === 'string' && isAccessError(one))) break;
      await sleep(FIRST_LEADER_LOOK_MS);
    }
    return null;
  }

  private async greet(): Promise<void> {
    this.isStarted = true;
    const leader = await this.firstLeader();
    if (this.isStopping) return;
    const { localGateway, redisUrl, supervisor, background } = this;
    // The gateway keeps subscribers at a follower, so it must not start before the leader is settled.
    localGateway?.gateway.start();
    if (background !== undefined) await this.untilServing();
    if (this.isStopping) return;
    const started = {
      members: supervisor.members,
      directory: this.directory,
      leader,
      survivesFailure: this.lost.spare > 0,
      gateway: localGateway && { url: redisUrl!, port: localGateway.port },
      pageUrl: this.page?.url ?? null,
      authority: this.tls.authority,
      user: this.isClosed ? (this.login?.user ?? null) : null,
      isInBackground: background !== undefined,
    };
    for (const line of greeting(started, this.io)) this.panel.say(line);
    this.reportLosses();
    background?.onServing();
  }

  /** Waits until there is a leader, and the gateway has found it. @throws CliError after a minute */
  private async untilServing(): Promise<void> {
    const endMs = performance.now() + SERVING_MS;
    while (!this.isStopping) {
      const reports = await askAll(this.client, this.supervisor.addresses, LOOK_MS);
      const reason = whyNotReady(reports) ?? this.localGateway?.gateway.whyNotReady ?? null;
      if (reason === null) return;
      if (this.hasFailed || performance.now() > endMs)
        throw new CliError(ExitCode.Unavailable, `the cluster doesn't serve: ${reason}`);
      await sleep(FIRST_LEADER_LOOK_MS);
    }
  }

  private async watch(stopped: Promise<void>): Promise<void> {
    while (!this.isStopping && !this.hasFailed && !this.isOutOfReach) {
      this.reportLosses();
      const rows = await Promise.all(this.supervisor.members.map((member) => this.row(member)));
      if (this.isStopping) break;
      this.panel.show(rows);
      await Promise.race([sleep(LOOK_MS), stopped]);
    }
  }

  private async row(member: MemberAddress) {
    const { name } = member;
    const address = formatAddress(member);
    const start = `  ${name}  ${address}  `;
    const ended = this.supervisor.isRunning(name) ? undefined : this.down.get(name);
    const reason = this.lost.names.includes(name) ? 'its data directory is lost' : ended;
    if (reason !== undefined) {
      const line = `${start}${paint(this.io, this.io.stdout, 'red', 'down')}  ${reason}`;
      return { name, eventText: `${start}down`, line };
    }
    const reply = this.supervisor.isFrozen(name) ? '' : await ask(this.client, address, LOOK_MS);
    if (typeof reply === 'string') {
      const silence = this.supervisor.isFrozen(name) ? 'frozen' : 'no answer';
      const text = isAccessError(reply) ? 'runs; to see its state, use --user' : silence;
      return {
        name,
        eventText: start + text,
        line: start + paint(this.io, this.io.stdout, 'yellow', text),
      };
    }
    const { status } = reply;
    const role = status.role.padEnd(9);
    const painted = status.role === 'leader' ? paint(this.io, this.io.stdout, 'green', role) : role;
    const pid = this.supervisor.pid(name) ?? '-';
    const fault = this.supervisor.isCutOff(name) ? '  cut off' : '';
    return {
      name,
      eventText: `${start}${status.role}  term ${status.term}${fault}`,
      line: `${start}${painted}  ${progressText(status)}  pid ${pid}${fault}`,
    };
  }

  private showProblem(text: string, style: Style): void {
    // While the cluster stops, each node warns that it has lost the others.
    if (this.isStopping && style !== 'red') return;
    this.panel.say(paint(this.io, this.io.stdout, style, text));
  }

  private nodeEnded(name: string, exit: NodeExit): void {
    // An exit during startup isn't reported here, because `startAll` throws its reason.
    if (!this.isStarted || this.isStopping) return;
    const how = exit.signal === 'SIGKILL' ? 'killed' : 'stopped';
    const reason = exit.wanted ? `${how} on request` : exitText(exit);
    this.down.set(name, reason);
    if (exit.wanted && (this.lost.replacing === name || this.nodes.isRestarting(name))) return;
    if (!exit.wanted) this.failed.add(name);
    this.panel.say(paint(this.io, this.io.stdout, 'red', `${name} has ended: ${reason}`));
    if (this.lost.look().includes(name)) this.reported.delete(name);
    else if (!this.hasFailed) this.offerRestart(name);
  }

  /** Tells the user about data directories that have disappeared or come back. */
  private reportLosses(): void {
    const lost = this.lost.look();
    for (const name of this.supervisor.names) {
      if (name === this.lost.replacing || lost.includes(name) === this.reported.has(name)) continue;
      if (this.reported.delete(name)) this.reportReturn(name);
      else this.reportLoss(name);
    }
  }

  private reportLoss(name: string): void {
    const { io, lost, panel } = this;
    this.reported.add(name);
    const path = this.supervisor.dataDirectory(name);
    panel.say(paint(io, io.stdout, 'red', `${name} IS DOWN: its data in ${path} is lost.`));
    if (lost.spare < 0) {
      panel.say(`  The remaining nodes are not a majority. ${lost.majorityError().hint}`);
      return;
    }
    const button = this.page === null ? '' : 'press Replace in the live page, or ';
    if (lost.spare === 0) panel.say('  The cluster serves only while all other nodes work.');
    panel.say('  If you have moved the directory, move it back.');
    panel.say(`  To give ${name} a new copy of the data, ${button}run in another terminal:`);
    panel.say(`    ${this.commandTo(`replace ${name}`)}`);
  }

  private reportReturn(name: string): void {
    // A node also stops counting as lost when all other directories are deleted.
    if (!isMemberDirectory(this.supervisor.dataDirectory(name))) return;
    this.panel.say(`${name} has a data directory again.`);
    const restart = this.commandTo(`restart ${name}`);
    if (!this.supervisor.isRunning(name)) this.offerRestart(name);
    else this.panel.say(`  If it has reported missing files, restart it: ${restart}`);
  }

  /** @param login null for the login with which the cluster was started */
  private readonly replace = async (name: string, login: Login | null): Promise<void> => {
    await this.lost.replace(name, login ?? this.login);
    this.reported.delete(name);
    this.panel.say(doneText('replace', name));
  };

  /** Until the first offer, the signal ends this process as usual, which nodemon relies on. */
  private offerRestart(name: string): void {
    if (!process.listeners(RESTART_SIGNAL).includes(this.restartNodes))
      process.on(RESTART_SIGNAL, this.restartNodes);
    const button = this.page === null ? '' : 'press Start in the live page, or ';
    this.panel.say(`  To restart it, ${button}run: ${this.commandTo(`restart ${name}`)}`);
  }

  private readonly restartNodes = (): void => {
    if (this.isStopping) return;
    const lost = this.lost.look();
    // A restart can't help these nodes, so their remedy is printed again.
    for (const name of lost) this.reported.delete(name);
    // `nodeEnded` reports a node that fails to start.
    this.supervisor.startAll(lost).catch(() => {});
  };
}

function progressText({ term, commitIndex, lastApplied }: MemberStatus): string {
  return `term ${term}  committed ${commitIndex}  applied ${lastApplied}`;
}
