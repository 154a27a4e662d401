import assert from 'node:assert/strict';
import { byteString, bytesOf } from '../../../src/base/bytes/bytes.ts';
import { sha1Hex } from '../../../src/base/bytes/sha1.ts';
import type { RespValue } from '../../../src/protocol/resp/reply-reader.ts';
import { valueIn } from '../../protocol/raw-replies.ts';
import type { Endpoint } from '../../real/endpoint.ts';
import { RawLink } from '../../real/raw-link.ts';

export type Word = string | number;
/** Words, or a line with single spaces between them. */
export type Request = string | readonly Word[];

export const wordsOf = (request: Request): string[] =>
  typeof request === 'string' ? request.split(' ') : request.map(String);

/** The request that runs these in one log entry. */
export const transaction = (...requests: readonly Request[]): string[] => [
  'TRANSACTION',
  ...requests.map(wordsOf).flatMap((words) => [`${words.length}`, ...words]),
];

function plain(value: RespValue): unknown {
  if (value.kind === 'array') return value.items.map(plain);
  if (value.kind === 'bulk') return byteString(value.bytes);
  return value.kind === 'integer' ? Number(value.value) : null;
}

/** A connection to the leader of a release. */
export class Writer {
  /** The feature level of the release. */
  readonly level: number;
  /** Of the scripts that were sent. */
  private readonly shas: Set<string>;
  private readonly endpoint: Endpoint;
  private readonly link: RawLink;

  constructor(endpoint: Endpoint, level: number, shas: Set<string>) {
    this.shas = shas;
    this.level = level;
    this.endpoint = endpoint;
    this.link = new RawLink(endpoint.open().on('error', () => {}));
  }

  /** The bytes of the reply, which may be an error. */
  ask(request: Request): Promise<string> {
    return this.link.askText(this.noteScripts(request));
  }

  /** Like `ask`, for a pipeline. */
  async askAll(requests: readonly Request[]): Promise<string[]> {
    const replies = await this.link.ask(requests.map((request) => this.noteScripts(request)));
    return replies.map((reply) => reply.toString('latin1'));
  }

  /** Sends requests that must succeed. @returns the last reply as texts, numbers and lists */
  async run<T = unknown>(...requests: readonly Request[]): Promise<T> {
    const replies = await this.askAll(requests);
    for (const [at, reply] of replies.entries())
      assert.ok(!reply.startsWith('-'), `${requests[at]}: ${reply}`);
    return plain(valueIn(bytesOf(replies.at(-1)!))) as T;
  }

  /** Creates a user without a password, and lets `use` act as that user. */
  async asUser(
    name: string,
    rules: string,
    use: (user: Writer) => Promise<unknown>,
  ): Promise<void> {
    await this.run(`ACL SETUSER ${name} on nopass ${rules}`);
    const user = new Writer(this.endpoint, this.level, this.shas);
    await user.run(`AUTH ${name} any`);
    await use(user).finally(() => user.close());
  }

  close(): void {
    this.link.close();
  }

  private noteScripts(request: Request): string[] {
    const words = wordsOf(request);
    for (const [at, word] of words.entries())
      if (word === 'EVAL' || word === 'LOAD') this.shas.add(sha1Hex(bytesOf(words[at + 1]!)));
    return words;
  }
}
