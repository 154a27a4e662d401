import { once } from 'node:events';
import { createConnection, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { errorCode, NOT_APPLIED_CODES } from '../../protocol/errors.ts';
import type { MemberAddress } from '../../server/settings/member-addresses.ts';
import type { WriteOutcome } from './ledger.ts';

const ANSWER_MS = 5000;

/** A connection like that of `nc`: it sends typed lines, and returns raw replies. */
export class TypedLine {
  private readonly socket: Socket;
  private readonly replies: AsyncIterator<string, void>;

  private constructor(socket: Socket) {
    this.socket = socket.on('error', () => {});
    this.replies = repliesOn(socket);
  }

  static async open({ host, port }: MemberAddress): Promise<TypedLine> {
    const socket = createConnection({ host, port, noDelay: true }).setEncoding('latin1');
    await once(socket, 'connect');
    return new TypedLine(socket);
  }

  /**
   * Sends a line.
   * @returns the reply line with its CR LF, or null if the connection closes.
   * @throws if neither happens in time, because no command may hang.
   */
  async ask(line: string): Promise<string | null> {
    this.socket.write(`${line}\r\n`);
    const reply = this.replies.next();
    const found = await Promise.race([reply, sleep(ANSWER_MS, null, { ref: false })]);
    if (found === null) throw new Error(`no reply to ${line}`);
    return found.value ?? null;
  }

  close(): void {
    this.socket.destroy();
  }
}

/** The lines that arrive, until the connection closes. */
async function* repliesOn(socket: Socket): AsyncGenerator<string, void> {
  let received = '';
  try {
    for await (const text of socket) {
      received += text;
      for (let end = received.indexOf('\r\n'); end >= 0; end = received.indexOf('\r\n')) {
        yield received.slice(0, end + 2);
        received = received.slice(end + 2);
      }
    }
  } catch {
    // A killed node resets the connection, which counts as a normal end of the replies.
  }
}

export function fateOf(answer: string | null): WriteOutcome {
  if (answer === null || !/^[-+:]/.test(answer)) return 'unknown';
  if (!answer.startsWith('-')) return 'acknowledged';
  const code = errorCode(answer.slice(1).trimEnd());
  return NOT_APPLIED_CODES.has(code) || code === 'ERR' ? 'refused' : 'unknown';
}
