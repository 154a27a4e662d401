import type { Address } from '../../platform/network.ts';
import type { Introduction } from '../../protocol/gateway-introduction.ts';
import type { Buffers } from '../../protocol/gateway-reports.ts';
import type { GatewayStatus } from '../../protocol/status.ts';
import type { GatewayLink } from './gateway-link.ts';

/** A gateway probes four times a second. It stays listed while it replaces its connection. */
export const GATEWAY_FORGOTTEN_MS = 5000;
/** A probe needs no login. These limits keep one machine from filling the list, or from flooding a
 *  monitoring system with labels. */
export const GATEWAYS_MAX = 512;
export const GATEWAYS_PER_IP_MAX = 64;

const NO_BUFFERS: Buffers = { inputBytes: 0, outputBytes: 0 };

interface Entry {
  readonly status: GatewayStatus;
  readonly heardMs: number;
}

/** The gateways that probe this node, for STATUS and INFO. A new one never displaces a known one. */
export class Gateways {
  private readonly byId = new Map<string, Entry>();
  /** By the address of a trunk. All its links share that object, and one of them carries the probes. */
  private readonly byTrunk = new WeakMap<Address, GatewayStatus>();
  private readonly buffersByTrunk = new WeakMap<Address, ReadonlyMap<number, Buffers>>();

  probed(remote: Address, said: Introduction, nowMs: number): void {
    const ip = remote.host;
    // A gateway probes each address of a node, so its probes may come from several IP addresses.
    const firstIp = this.byId.get(said.id)?.status.ip;
    if (firstIp === undefined && !this.hasRoomFor(ip, nowMs)) return;
    const status = { ...said, ip: firstIp ?? ip };
    this.byId.set(said.id, { status, heardMs: nowMs });
    this.byTrunk.set(remote, status);
  }

  /** The machine of a link's gateway, with its port or socket. Before a probe, only the IP is known. */
  nameAt(remote: Address): string {
    const { host = remote.host, listen = null } = this.byTrunk.get(remote) ?? {};
    return listen === null ? host : `${host}:${listen.replace(/^.*:(?=\d+$)/, '')}`;
  }

  /** Replaces what a gateway has reported about the clients of one trunk. */
  noteBuffers(remote: Address, byClient: ReadonlyMap<number, Buffers>): void {
    this.buffersByTrunk.set(remote, byClient);
  }

  /** What a client's gateway holds for it. */
  buffersOf({ gateway, remote }: { gateway: GatewayLink | null; remote: Address }): Buffers {
    return (gateway && this.buffersByTrunk.get(remote)?.get(gateway.clientId)) ?? NO_BUFFERS;
  }

  /** In the order of their first probes. */
  list(nowMs: number): readonly GatewayStatus[] {
    this.forgetSilent(nowMs);
    return Array.from(this.byId.values(), ({ status }) => status);
  }

  private hasRoomFor(ip: string, nowMs: number): boolean {
    this.forgetSilent(nowMs);
    let others = 0;
    for (const { status } of this.byId.values()) if (status.ip === ip) others++;
    return this.byId.size < GATEWAYS_MAX && others < GATEWAYS_PER_IP_MAX;
  }

  private forgetSilent(nowMs: number): void {
    for (const { heardMs, status } of this.byId.values())
      if (nowMs - heardMs > GATEWAY_FORGOTTEN_MS) this.byId.delete(status.id);
  }
}
