import { loopStep } from '../../base/long-loops.ts';
import { formatAddress } from '../../platform/network.ts';
import type { ListedClient, Services } from '../caller/client.ts';
import { shownId } from '../gateway/gateway-link.ts';
import { addressShownTo, reportedAddressOf } from './gateway/program-address.ts';

export type LineParts = 'address' | 'gateways';

/** Redis keeps unsent replies in a list of blocks of this size. */
const BLOCK_BYTES = 16 * 1024;

/**
 * One line of CLIENT LIST, with Redis's fields in its order. The memory includes what the client's gateway
 * holds for it. No connection has a descriptor to show, or a buffer of a fixed size: `fd` is -1, as for
 * Redis's own clients without a socket, and the sizes of such buffers, which libraries require, are 0.
 * @param caller null if the line is kept for any reader
 */
export function clientLine(
  caller: ListedClient | null,
  client: ListedClient,
  services: Services<LineParts>,
): string {
  const { activity, pendingBytes, settings, subscribed, transaction } = client;
  const queued = transaction.isQueueing ? transaction.queue.length : -1;
  const nowMs = services.now();
  const seconds = (sinceMs: number) => Math.max(0, Math.floor((nowMs - sinceMs) / 1000));
  const atGateway = services.gateways.buffersOf(client);
  const inBytes = client.socket.unparsedBytes + atGateway.inputBytes;
  // As in Redis, the replies that haven't been offered to the socket yet count separately.
  const newBytes = client.output.writer.length;
  const outBytes = client.output.unsentBytes - newBytes + atGateway.outputBytes;
  const allBytes = inBytes + pendingBytes + transaction.heldBytes + subscribed.heldBytes + outBytes;
  const address = caller
    ? addressShownTo(caller, client)
    : formatAddress(reportedAddressOf(client));
  return (
    `id=${shownId(client)} addr=${address} ` +
    `laddr=${formatAddress(services.address)} fd=-1 name=${settings.name} ` +
    `age=${seconds(activity.connectedMs)} idle=${seconds(activity.idleSinceMs)} ` +
    `flags=${flagsOf(client, caller !== null && isDirty(client, services))} db=${settings.database} ` +
    `sub=${subscribed.count('channel')} psub=${subscribed.count('pattern')} ` +
    `ssub=${subscribed.count('shard')} ` +
    `multi=${queued} watch=${transaction.guards.size} ` +
    `qbuf=${inBytes} qbuf-free=0 argv-mem=${pendingBytes} multi-mem=${transaction.queuedBytes} ` +
    `rbs=0 rbp=0 obl=${newBytes} oll=${Math.ceil(outBytes / BLOCK_BYTES)} omem=${outBytes} tot-mem=${allBytes} ` +
    `events=${outBytes > 0 ? 'rw' : 'r'} ` +
    `cmd=${activity.lastCommand?.name ?? 'NULL'} user=${client.identity.name} redir=${settings.tracking ? 0 : -1} ` +
    `resp=${client.protocol} ` +
    `lib-name=${settings.libraryName} lib-ver=${settings.libraryVersion} ` +
    `tot-net-in=${activity.inputBytes} tot-net-out=${client.output.sentBytes} tot-cmds=${activity.commands}`
  );
}

function flagsOf(
  { settings, socket, subscribed, transaction }: ListedClient,
  dirty: boolean,
): string {
  const flags =
    (subscribed.isEmpty ? '' : 'P') +
    (transaction.isQueueing ? 'x' : '') +
    (socket.isWaiting ? 'b' : '') +
    (dirty ? 'd' : '') +
    (settings.readonly ? 'r' : '') +
    (settings.tracking ? 't' : '') +
    (settings.noEvict ? 'e' : '') +
    (settings.noTouch ? 'T' : '');
  return flags === '' ? 'N' : flags;
}

/** Whether a watched key has changed, so that EXEC will fail. A follower may not have applied the write
 *  that WATCH has seen, so only a later revision counts. */
function isDirty({ transaction }: ListedClient, { machine }: Services): boolean {
  for (const { database, key, revision } of transaction.guards.values()) {
    loopStep();
    if (machine.storedRevisionOf(database, key) > revision) return true;
  }
  return transaction.hasMissedKeys;
}
