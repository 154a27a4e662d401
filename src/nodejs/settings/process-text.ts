import { isUtf8 } from 'node:buffer';
import { readFileSync } from 'node:fs';
import type { Argument } from '../../client/client.ts';
import { usageError } from '../exit.ts';
import { quote } from '../quoting.ts';

/** Node replaces invalid UTF-8 by this character. A user can also type it. */
const REPLACEMENT = '\ufffd';

/**
 * Returns the exact command line. Node decodes it as UTF-8 and replaces invalid bytes, so two
 * different keys could become the same. Linux still has the original bytes.
 * @param argv the end of `process.argv`.
 * @returns text, or bytes for an argument that isn't valid UTF-8.
 * @throws CliError for an argument whose bytes can't be determined.
 */
export function exactArguments(
  argv: readonly string[],
  env: Readonly<Record<string, string | undefined>>,
): readonly Argument[] {
  if (!argv.some((text) => text.includes(REPLACEMENT))) return argv;
  // Node's own flags and the script come first, so the arguments are counted from the end.
  const typed = processItems('cmdline').slice(-argv.length);
  // Under npm, the original bytes are lost: npm is a Node program too, and has already replaced invalid
  // UTF-8.
  const isFromNpm = env['npm_command'] !== undefined;
  return argv.map((text, at) => {
    if (!text.includes(REPLACEMENT)) return text;
    const bytes = typed[at];
    if (bytes === undefined || bytes.toString() !== text || (isFromNpm && isUtf8(bytes))) {
      throw usageError(
        `can't read the exact bytes of the argument ${quote(Buffer.from(text))}`,
        isFromNpm
          ? 'npm replaces bytes that are not UTF-8: run dkvs directly, without npm or npx'
          : 'this system only provides the decoded text: send the command through a pipe instead',
      );
    }
    return isUtf8(bytes) ? text : bytes;
  });
}

/**
 * The bytes of an environment variable if they aren't valid UTF-8. Null if they are, or can't be
 * read.
 */
export function invalidBytesOf(variable: string, text: string): Uint8Array | null {
  if (!text.includes(REPLACEMENT)) return null;
  const start = Buffer.from(`${variable}=`);
  const item = processItems('environ').find((bytes) => bytes.indexOf(start) === 0);
  const bytes = item?.subarray(start.length);
  return bytes === undefined || isUtf8(bytes) || bytes.toString() !== text ? null : bytes;
}

/** Reads a list of NUL-terminated items from /proc. Empty on systems other than Linux. */
function processItems(name: 'cmdline' | 'environ'): readonly Buffer[] {
  try {
    const items = readFileSync(`/proc/self/${name}`, 'latin1').replace(/\0$/, '').split('\0');
    return items.map((item) => Buffer.from(item, 'latin1'));
  } catch {
    return [];
  }
}
