import { byteString, bytesOf } from '../../base/bytes/bytes.ts';
import type { Argument, Client } from '../../client/client.ts';
import { DkvsError, ReplyError } from '../../client/errors.ts';
import { askAll, reachedAt } from '../../client/members/member-reports.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';

// Each node counts the errors of its own clients, so these commands ask all members.

type Merge = (replies: readonly RespValue[], words: readonly string[]) => RespValue;

const ACL_LOG_COUNT = 10;

const textOf = (value: RespValue | undefined): string =>
  value !== undefined && 'bytes' in value ? byteString(value.bytes) : '';

const sumOfErrors: Merge = (replies) => {
  const sums = new Map<string, number>();
  for (const reply of replies) {
    for (const [, name, count] of textOf(reply).matchAll(/^(errorstat_\w+):count=(\d+)/gm))
      sums.set(name!, (sums.get(name!) ?? 0) + Number(count));
  }
  const lines = [...sums.keys()].sort().map((name) => `${name}:count=${sums.get(name)}\r\n`);
  return { ...replies[0]!, bytes: bytesOf(`# Errorstats\r\n${lines.join('')}`) } as RespValue;
};

function updatedAtMs(entry: RespValue): number {
  const words = 'entries' in entry ? entry.entries.flat() : 'items' in entry ? entry.items : [];
  const time = words[words.findIndex((word) => textOf(word) === 'timestamp-last-updated') + 1];
  return time?.kind === 'integer' ? Number(time.value) : 0;
}

const newestDenials: Merge = (replies, [, , count = ACL_LOG_COUNT]) => {
  if (replies[0]!.kind !== 'array') return replies[0]!;
  const entries = replies.flatMap((reply) => ('items' in reply ? reply.items : []));
  entries.sort((a, b) => updatedAtMs(b) - updatedAtMs(a));
  return { kind: 'array', items: entries.slice(0, Number(count)) };
};

const MERGES: readonly (readonly [RegExp, Merge])[] = [
  [/^info errorstats$/i, sumOfErrors],
  [/^acl log( \S+)?$/i, newestDenials],
];

const wordsOf = (request: readonly Argument[]): readonly string[] =>
  request
    .slice(0, 4)
    .map((word) => (typeof word === 'string' ? word : byteString(word.subarray(0, 32))));

const mergeOf = (request: readonly Argument[]): Merge | undefined =>
  MERGES.find(([pattern]) => pattern.test(wordsOf(request).join(' ')))?.[1];

export const isAboutAllMembers = (request: readonly Argument[]): boolean =>
  mergeOf(request) !== undefined;

/**
 * @returns one reply for the cluster, and the members that it lacks
 * @throws DkvsError if no member answers
 */
export async function askAllMembers(
  client: Client,
  request: readonly Argument[],
  nodes: readonly string[],
  timeoutMs: number,
): Promise<{ readonly reply: RespValue; readonly missing: readonly string[] }> {
  const members = await askAll(client, nodes, timeoutMs);
  const answers = await Promise.all(
    members.map(({ status }) =>
      client.commandTo(reachedAt(status), request, { deadlineMs: timeoutMs }).catch((error) => {
        if (error instanceof DkvsError) return error;
        throw error;
      }),
    ),
  );
  const replies = answers.filter((answer): answer is RespValue => !(answer instanceof Error));
  if (replies.length === 0) throw answers.find((one) => one instanceof ReplyError) ?? answers[0];
  const missing = members.flatMap(({ status }, at) =>
    answers[at] instanceof Error ? (status.name ?? status.address) : [],
  );
  return { reply: mergeOf(request)!(replies, wordsOf(request)), missing };
}
