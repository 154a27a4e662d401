import { utf8Decode } from '../base/bytes/utf8.ts';
import type { Outcome } from '../client/outcome.ts';
import type { RespValue } from '../protocol/resp/reply-reader.ts';
import type { SimMemberChange } from '../sim/observer.ts';

/**
 * Formats the outcome of a command in the style of redis-cli.
 * @param isPage whether the reply is text for people, which is shown without quotes
 */
export function answerText(outcome: Outcome, isPage: boolean): string {
  switch (outcome.kind) {
    case 'reply': {
      const { value } = outcome;
      return isPage && value.kind === 'bulk' ? utf8Decode(value.bytes) : valueText(value);
    }
    case 'refused':
      return `(error) ${outcome.text}`;
    case 'unavailable':
      return `not applied: ${outcome.summary ?? outcome.reason}`;
    case 'unknown':
      return `perhaps applied: ${outcome.reason}`;
  }
}

/** Formats the outcome of MEMBER ADD or REMOVE, whose reply is an id and an encoded configuration. */
export function memberAnswerText(outcome: Outcome, { args }: SimMemberChange): string {
  const [action, name, , , replaced] = args;
  if (outcome.kind !== 'reply') {
    const mayBeAdded = action === 'ADD' && outcome.kind === 'unknown';
    return `${answerText(outcome, false)}${mayBeAdded ? `. Add ${name} again to start it.` : ''}`;
  }
  if (action === 'REMOVE') return `${name} leaves the cluster.`;
  const place = replaced === undefined ? '' : ` in place of ${replaced}`;
  return `${name} joins. It starts with an empty log, and votes${place} once it has caught up.`;
}

function valueText(value: RespValue): string {
  switch (value.kind) {
    case 'simple':
      return value.text;
    case 'error':
      return `(error) ${value.text}`;
    case 'null':
      return '(nil)';
    case 'bulk':
    case 'verbatim':
      return bytesText(value.bytes);
    case 'map':
      return listText(value.entries.flat());
    case 'array':
    case 'set':
    case 'push':
      return listText(value.items);
    case 'integer':
    case 'bigNumber':
      return `(integer) ${value.value}`;
    default:
      return `(${value.kind}) ${value.value}`;
  }
}

function bytesText(bytes: Uint8Array): string {
  const text = utf8Decode(bytes);
  return text.includes('\ufffd') ? `(${bytes.length} bytes, not text)` : JSON.stringify(text);
}

const listText = (items: readonly RespValue[]): string =>
  items.length === 0
    ? '(empty array)'
    : items.map((item, i) => `${i + 1}) ${valueText(item)}`).join('\n');
