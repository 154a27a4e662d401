import { createSocket } from 'node:dgram';
import { once } from 'node:events';

const HEADER_BYTES = 12;
const TYPE_A = 1;
/** The response codes of RFC 1035. */
const CODES = { 'no records': 0, SERVFAIL: 2, NXDOMAIN: 3, REFUSED: 5 } as const;

export type Failure = keyof typeof CODES | 'silence';
export const FAILURES = [...Object.keys(CODES), 'silence'] as readonly Failure[];

/** A DNS server that knows only IPv4 addresses. */
export class NameServer {
  readonly addresses = new Map<string, string>();
  /** How it treats all queries; null while it works. */
  failure: Failure | null = null;
  queries = 0;

  async listen(host: string): Promise<void> {
    const socket = createSocket('udp4', (query, { address, port }) => {
      this.queries++;
      if (this.failure !== 'silence') socket.send(this.answer(query, this.failure), port, address);
    });
    await once(socket.bind(53, host), 'listening');
  }

  private answer(query: Buffer, failure: keyof typeof CODES | null): Buffer {
    const labels: string[] = [];
    let at = HEADER_BYTES;
    for (; query[at]! > 0; at += query[at]! + 1)
      labels.push(query.toString('latin1', at + 1, at + 1 + query[at]!));
    const address = this.addresses.get(labels.join('.'));
    const code = CODES[failure ?? (address === undefined ? 'NXDOMAIN' : 'no records')];
    const hasRecord = failure === null && address !== undefined && query[at + 2] === TYPE_A;
    const header = [
      query[0]!,
      query[1]!,
      0x81,
      0x80 | code,
      0,
      1,
      0,
      Number(hasRecord),
      0,
      0,
      0,
      0,
    ];
    const question = query.subarray(HEADER_BYTES, at + 5);
    // A pointer to the question's name, the type, the class, a lifetime of 1 s, and the address's length.
    const record = [0xc0, HEADER_BYTES, 0, TYPE_A, 0, 1, 0, 0, 0, 1, 0, 4];
    const records = hasRecord ? [...record, ...address.split('.').map(Number)] : [];
    return Buffer.from([...header, ...question, ...records]);
  }
}
