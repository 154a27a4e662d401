import type { Settings } from '../../nodejs/settings/settings.ts';
import type { PemFiles } from '../../nodejs/tls/pem-files.ts';
import type { Log } from '../../platform/log.ts';
import type { Address } from '../../platform/network.ts';
import { type OpenGateway, openGateway } from '../../server/gateway/open-gateway.ts';
import {
  clientAuthOption,
  clientsMaxOf,
  maxClientsOption,
} from '../../server/settings/serve-settings.ts';

/** Settings that the nodes inherit from the environment, and that must hold at the gateway too. */
export const inheritedOptions = [maxClientsOption, clientAuthOption];

export interface LocalGatewayOptions {
  readonly port: number;
  readonly clientsMax: number;
  readonly needsClientCertificate: boolean;
}

/** @param inherited the values of `inheritedOptions` @throws CliError */
export const localGatewayOptions = (port: number, inherited: Settings): LocalGatewayOptions => ({
  port,
  clientsMax: clientsMaxOf(inherited),
  needsClientCertificate: inherited.flag(clientAuthOption.name),
});

/**
 * Opens the gateway of a local cluster, in this process.
 * @param files the nodes' certificates, which it uses on both sides; null without TLS
 * @throws ListenError
 */
export function openLocalGateway(
  { port, clientsMax, needsClientCertificate }: LocalGatewayOptions,
  nodes: readonly Address[],
  files: PemFiles | null,
  log: Log,
): Promise<OpenGateway> {
  const tls = files && ({ mode: 'required', files } as const);
  const listenTls = tls && { ...tls, needsClientCertificate };
  return openGateway({
    nodes,
    tls,
    listen: { host: '127.0.0.1', port },
    listenTls,
    clientsMax,
    log,
  });
}
