import { NOT_APPLIED_CODES } from './errors.ts';

// How errors are named in statistics. The text of an error may quote values, so it is never kept.

const CODE = /^[A-Z][A-Z\d_]{0,31}(?= |$)/;

/** The first word of an error. One that is no plain word in capitals counts as ERR. */
export const plainCodeOf = (text: string): string => CODE.exec(text)?.[0] ?? 'ERR';

/** Phrases that tell the errors with the code ERR apart. The first one that occurs counts. */
const REASONS: readonly string[] = [
  'unknown command',
  'unknown subcommand',
  'not supported',
  'wrong number of arguments',
  'syntax error',
  'Protocol error',
  'not an integer',
  'not a valid float',
  'invalid expire time',
  'out of range',
  'no such key',
  'not allowed',
  'max number of clients',
  'too many',
];

/** @returns empty if no phrase occurs */
export const plainReasonOf = (text: string): string =>
  (text.startsWith('ERR ') && REASONS.find((reason) => text.includes(reason))) || '';

const HIDDEN_BY_GATEWAYS: ReadonlySet<string> = new Set([
  ...NOT_APPLIED_CODES,
  ...['UNKNOWN', 'LOADING', 'ONCEFULL', 'CANCELLED', 'NOSESSION', 'REPLYTOOLONG', 'ACKNOWLEDGED'],
]);

/** Whether a gateway retries after this cluster error, or replaces it by an error of its own. Such an
 *  error says nothing about the program. @param code see `clusterErrorCode` */
export const isAboutCluster = (code: string): boolean => HIDDEN_BY_GATEWAYS.has(code);
