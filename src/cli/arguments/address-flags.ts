import { formatAddress } from '../../platform/network.ts';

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
 * Translates the flags with which other tools name a server, such as `-p 7001`, into `--connect`. They can't
 * be accepted instead, because a word with one dash is data.
 * @returns a hint for a command line that has failed; empty if it has no such flag
 */
export function connectHint(argv: readonly string[]): string {
  const end = argv.indexOf('--');
  const line = (end < 0 ? argv : argv.slice(0, end)).join('\0');
  const given = (flags: string, value: string) =>
    new RegExp(`(?:^|\0)(?:${flags})[\0=](${value})(?:\0|$)`).exec(line)?.[1];
  // The URL isn't repeated, because it may contain a password.
  if (given('-u|--ur[il]', '\\w+://[^\0]*') !== undefined) return 'pass the URL with --connect';
  const port = given('-p|--port', '\\d+');
  // Without a port, -h asks for help.
  const host = given(port === undefined ? '--host' : '-h|--host', '[\\w:][\\w.:-]*');
  if (port === undefined && host === undefined) return '';
  const address = formatAddress({ host: host ?? '127.0.0.1', port: Number(port ?? 7001) });
  return `to choose a node, write --connect ${address}`;
}
