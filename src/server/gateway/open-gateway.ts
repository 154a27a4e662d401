import { randomBytes, randomInt } from 'node:crypto';
import { lookup } from 'node:dns';
import { hostname } from 'node:os';
import { defaultLimits } from '../../base/limits.ts';
import { Prng } from '../../base/prng.ts';
import { VERSION } from '../../base/version.ts';
import { Gateway } from '../../gateway/gateway.ts';
import { installNodeNative } from '../../nodejs/native.ts';
import { RememberingNetwork } from '../../nodejs/network/remembering-network.ts';
import type { TlsFiles } from '../../nodejs/settings/tls-options.ts';
import { NodeClock } from '../../nodejs/time/clock.ts';
import type { Address } from '../../platform/network.ts';
import { LogThrottle } from '../../replica/reports/log-throttle.ts';
import { withDescriptors } from '../open-files.ts';
import { loadTls, type ServerTlsFiles } from '../server-tls.ts';
import { CleanStop, type StopTerms } from './clean-stop.ts';
import { reportBug } from './gateway-bugs.ts';
import {
  type Endpoint,
  formatListen,
  GatewayListeners,
  type ListenSettings,
} from './gateway-listeners.ts';

export interface GatewaySettings extends ListenSettings {
  readonly nodes: readonly Address[];
  /** TLS to the nodes; null if they have none. */
  readonly tls: TlsFiles | null;
  /** TLS for the clients at a TCP port; null if they connect without it. */
  readonly listenTls: ServerTlsFiles | null;
  readonly clientsMax: number;
}

/** A gateway that listens. Its clients wait until `gateway.start()`. */
export interface OpenGateway {
  readonly gateway: Pick<Gateway, 'start' | 'stats' | 'whyNotReady'>;
  readonly endpoints: readonly Endpoint[];
  /**
   * Takes no more clients, and finishes the commands in flight. `close` must follow.
   * @returns whether they have finished in time
   */
  stop(terms: StopTerms): Promise<boolean>;
  /** Ends all connections immediately. */
  close(): void;
}

/**
 * Opens a gateway on real sockets and time, for `dkvs gateway` and `dkvs cluster`.
 * @throws ListenError, or CliError if a certificate can't be used
 */
export async function openGateway(settings: GatewaySettings): Promise<OpenGateway> {
  const { clientsMax, log, nodes } = settings;
  installNodeNative();
  const cleanUps: (() => void)[] = [];
  const close = () => {
    for (const cleanUp of cleanUps.splice(0).reverse()) cleanUp();
  };
  const policyOf = async (files: TlsFiles | null, role: 'client' | 'server') => {
    if (files === null) return null;
    const tls = await loadTls(files, { owner: 'gateway', hosts: [], roles: [role] }, log);
    cleanUps.push(tls.stop);
    return tls.policy;
  };
  try {
    const toNodes = await policyOf(settings.tls, 'client');
    const toClients = await policyOf(settings.listenTls, 'server');
    const limits = withDescriptors({ ...defaultLimits, clientsMax }, log);
    const clock = new NodeClock();
    const idleClock = new NodeClock(false);
    const network = new RememberingNetwork(toNodes, {
      clock: idleClock,
      log: new LogThrottle(log, idleClock).log,
      resolve: lookup,
      isUrgent: () => !gateway.isDirect,
    });
    const gateway: Gateway = new Gateway({
      identity: {
        id: randomBytes(6).toString('hex'),
        host: hostname(),
        // The sockets of systemd can replace the setting, and open before the first probe.
        get listen() {
          return formatListen(listeners.endpoints[0]!);
        },
        version: VERSION,
      },
      nodes,
      network,
      clock,
      random: new Prng(randomInt(2 ** 48 - 1)),
      log,
      onBug: (error) => reportBug(log, error),
      limits,
    });
    cleanUps.push(() => gateway.close());
    const listeners: GatewayListeners = new GatewayListeners(settings, toClients);
    cleanUps.push(() => listeners.close());
    await listeners.open(gateway.accept);
    const cleanStop = new CleanStop(gateway, listeners, clock);
    cleanUps.push(() => cleanStop.cancel());
    const stop = (terms: StopTerms) => new Promise<boolean>((done) => cleanStop.begin(terms, done));
    return { gateway, endpoints: listeners.endpoints, stop, close };
  } catch (error) {
    close();
    throw error;
  }
}
