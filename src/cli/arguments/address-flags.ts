import { usageError } from '../../nodejs/exit.ts';
import type { OptionSpec } from '../../nodejs/settings/options.ts';
import { formatAddress } from '../../platform/network.ts';

/** The flags that take the place of other tools' `--host` and `--port`. */
const ADDRESS_FLAGS = {
  connect: {
    usualPort: 7001,
    advice: (address: string) => `to choose a node, write --connect ${address}`,
  },
  listen: {
    usualPort: 6379,
    advice: (address: string) =>
      `to choose where programs connect, write --listen ${address}; --connect names the nodes`,
  },
};
type AddressFlag = keyof typeof ADDRESS_FLAGS;

/** For a command that both listens and connects, a host or port means its own. Null without --connect. */
export function addressFlagOf(options: readonly OptionSpec[]): AddressFlag | null {
  const has = (flag: AddressFlag) => options.some(({ name }) => name === flag);
  if (!has('connect')) return null;
  return has('listen') ? 'listen' : 'connect';
}

/** The hint for an error that quotes one of these arguments, if that is a URL; otherwise empty. */
export function misplacedUrlHint(argv: readonly string[], message: string): string {
  const isQuoted = argv.some(
    (word) => /^(redis|valkey|dkvs)s?:\/\/./i.test(word) && message.includes(word),
  );
  return isQuoted
    ? 'pass the URL of a cluster with --connect, and that of a Redis to dkvs import --from'
    : '';
}

/**
 * Translates the flags with which other tools name a server, such as `-p 7001`, into `flag`. They can't
 * be accepted instead, because a word with one dash is data.
 * @returns a hint for a command line that has failed; empty if it has no such flag
 */
export function connectHint(argv: readonly string[], flag: AddressFlag = 'connect'): string {
  const line = beforeData(argv).join('\0');
  const given = (flags: string, value: string) =>
    new RegExp(`(?:^|\0)(?:${flags})[\0=](${value})(?:\0|$)`).exec(line)?.[1];
  // The URL isn't repeated, because it may contain a password.
  if (given('-u|--ur[il]', '\\w+://[^\0]*') !== undefined) return 'pass the URL with --connect';
  const port = given('-p|--port', '\\d+');
  // Without a port, -h may be data. `checkShortHelp` handles it where it is a flag.
  const host = given(port === undefined ? '--host' : '-h|--host', '[\\w:][\\w.:-]*');
  if (port === undefined && host === undefined) return '';
  const { advice, usualPort } = ADDRESS_FLAGS[flag];
  return advice(formatAddress({ host: host ?? '127.0.0.1', port: Number(port ?? usualPort) }));
}

/**
 * Refuses `-h HOST` on a command line that would print help. A script that was written for redis-cli would
 * otherwise do nothing, and exit with 0.
 * @param topics the words that can follow `-h` in a request for help, as in `dkvs -h backup`
 * @param flag null if the command has no --connect
 * @throws CliError
 */
export function checkShortHelp(
  argv: readonly string[],
  topics: readonly string[],
  flag: AddressFlag | null,
): void {
  const words = beforeData(argv);
  if (words.includes('--help')) return;
  const host = words[words.lastIndexOf('-h') + 1];
  if (host === undefined || host.startsWith('-') || topics.includes(host.toLowerCase())) return;
  const hint =
    flag === null
      ? '--help lists the flags'
      : `for help, write --help; ${ADDRESS_FLAGS[flag].advice(addressOf(host, flag))}`;
  throw usageError('-h asks for help, and takes no host', hint);
}

/** Any other text than a host or an address isn't repeated, because it may contain a password. */
function addressOf(host: string, flag: AddressFlag): string {
  if (/^[\w.-]+:\d+$/.test(host)) return host;
  const port = ADDRESS_FLAGS[flag].usualPort;
  return /^[\w.:-]+$/.test(host) ? formatAddress({ host, port }) : 'HOST:PORT';
}

const beforeData = (argv: readonly string[]): readonly string[] =>
  argv.includes('--') ? argv.slice(0, argv.indexOf('--')) : argv;
