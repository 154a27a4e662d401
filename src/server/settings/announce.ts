import { type Address, parseAddress } from '../../client/address.ts';
import { usageError } from '../../nodejs/exit.ts';
import { type OptionSpec, option } from '../../nodejs/settings/options.ts';
import type { Settings } from '../../nodejs/settings/settings.ts';
import type { Announced } from '../../protocol/announced.ts';

export const announceOptions: readonly OptionSpec[] = [
  option(
    'announce HOST:PORT',
    'the address that clients are told, if they reach this node through a NAT or a published port',
  ),
  option(
    'announce-sentinel [HOST:]PORT',
    'the same for --sentinel-port; without a host, the one that clients are told',
  ),
];

/** A host must fit into a handshake, and into replies whose parts are separated by spaces or commas. */
const ADDRESS = /^(?:[\w.-]{1,255}|\[[\da-f:.]{2,45}\]):\d+$/i;
const EVERY_ADDRESS = /^[0.:]+$/;

/**
 * What the node announces; undefined if nothing.
 * @param self the node's address among the members
 * @throws CliError
 */
export function announcedOf(settings: Settings, self: Address): Announced | undefined {
  const client = addressIn(settings, 'announce', null);
  const sentinel = addressIn(settings, 'announce-sentinel', (client ?? self).host);
  if (sentinel !== null && settings.isOff('sentinel-port')) {
    throw usageError('--announce-sentinel needs --sentinel-port');
  }
  return (client ?? sentinel) === null ? undefined : { client, sentinel };
}

/** @param host the default; null if the setting must have one */
function addressIn(settings: Settings, name: string, host: string | null): Address | null {
  if (settings.isOff(name)) return null;
  const text = settings.text(name);
  if (host !== null && /^\d+$/.test(text)) return { host, port: settings.count(name, 1, 65_535) };
  const address = ADDRESS.test(text) ? parseAddress(text) : null;
  if (address !== null && !EVERY_ADDRESS.test(address.host)) return address;
  throw usageError(
    `--${name} must be a host:port that clients can connect to, not ${JSON.stringify(text)}`,
    'for example: db1.example.com:7001, 127.0.0.1:7001 or [::1]:7001',
  );
}
