import { createHash } from 'node:crypto';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { type CommandSpec, resolveCommand } from '../../../src/protocol/commands/command-table.ts';
import type { RequestWords } from '../../../src/protocol/resp/request-writer.ts';
import { Inputs } from '../inputs.ts';
import type { Link } from '../link.ts';
import { ENTRANCES, type Entrance } from '../sides.ts';
import { type Case, FORMS, type Form } from './case.ts';
import { requestsOf } from './template.ts';

export const shaOf = (script: string): string => createHash('sha1').update(script).digest('hex');

const CALL = 'return redis.call(unpack(ARGV))';
const CALL_SHA = shaOf(CALL);

/** Prepares a connection for any form. */
export const PREPARATION: RequestWords = ['SCRIPT', 'LOAD', CALL];

const pipelined = (link: Link, requests: readonly RequestWords[][]): Promise<void> =>
  link.ask(requests.flat());

/** Sends a batch of requests, and waits for the replies. */
export const SEND: Readonly<Record<Form, typeof pipelined>> = {
  pipelined,
  async alone(link, requests) {
    for (const command of requests.flat()) await link.ask([command]);
  },
  MULTI: (link, requests) => link.ask(requests.flatMap((all) => [['MULTI'], ...all, ['EXEC']])),
  script: (link, requests) =>
    link.ask(requests.flat().map((words) => ['EVALSHA', CALL_SHA, '0', ...words])),
};

const TINY = new Inputs({ name: 'tiny', elements: 2, bytes: 16 }, 0);

/** The commands of a case, from the command table. @throws if it has an invalid one */
export function specsOf({ commands }: Case): CommandSpec[] {
  return requestsOf(commands, TINY)().map((words) => {
    const spec = resolveCommand(
      words.map((word) => (typeof word === 'string' ? bytesOf(word) : word)),
    );
    if ('kind' in spec) throw new Error(`${commands}: ${spec.text}`);
    return spec;
  });
}

/** A gateway passes for one Redis master, so it refuses the commands of clusters and Sentinels. */
export const entrancesOf = (one: Case): readonly Entrance[] =>
  specsOf(one).some(({ name }) => /^(cluster|sentinel)\|/.test(name)) ? ['node'] : ENTRANCES;

/** Transactions and scripts take only commands about data. */
export function formsOf(one: Case): readonly Form[] {
  if (one.isOnlyAlone === true) return ['alone'];
  const specs = specsOf(one);
  const isAboutData = ({ where, flags, name }: CommandSpec): boolean =>
    where === 'replicated' && name !== 'transaction' && !flags.includes('admin');
  if (!specs.every(isAboutData)) return ['pipelined', 'alone'];
  const isForScripts = specs.every(({ flags }) => !flags.includes('noscript'));
  return FORMS.filter((form) => form !== 'script' || isForScripts);
}
