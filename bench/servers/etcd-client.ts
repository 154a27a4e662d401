import { type ClientHttp2Session, connect } from 'node:http2';
import {
  bytesField,
  bytesOf,
  decodeFields,
  type Fields,
  numberField,
  numberOf,
} from '../load/etcd/protobuf.ts';
import {
  grpcMessage,
  PUT_PATH,
  putMessage,
  RANGE_PATH,
  rangeMessage,
} from '../load/etcd/requests.ts';

const STATUS_PATH = '/etcdserverpb.Maintenance/Status';
const SNAPSHOT_PATH = '/etcdserverpb.Maintenance/Snapshot';
/** The flow-control window of HTTP/2, so large that only TCP limits a transfer. */
const WINDOW_BYTES = 16 * 1024 * 1024;
const GRPC_PREFIX_BYTES = 5;

export interface EtcdStatus {
  readonly isLeader: boolean;
  /** 0 without a leader. */
  readonly leader: bigint;
  readonly term: number;
  /** Grows by 1 with every write. */
  readonly revision: number;
}

/**
 * Calls one etcd server, with the HTTP/2 of Node.js. So it also checks what the load, which has an
 * HTTP/2 of its own, has written.
 */
export class EtcdClient {
  private readonly port: number;
  private readonly ca: string | null;
  private session: ClientHttp2Session | null = null;

  /** @param ca the certificate of the server's authority; null without TLS */
  constructor(port: number, ca: string | null = null) {
    this.port = port;
    this.ca = ca;
  }

  async put(key: string, value: string): Promise<void> {
    await this.call(PUT_PATH, putMessage(Buffer.from(key), Buffer.from(value)));
  }

  /** A linearizable read. Null if there is no such key. */
  async get(key: string): Promise<string | null> {
    const reply = await this.call(RANGE_PATH, rangeMessage(Buffer.from(key)));
    const pair = bytesOf(reply, 2);
    return pair.length === 0 ? null : Buffer.from(bytesOf(decodeFields(pair), 5)).toString();
  }

  /** The number of all keys, in a linearizable read. */
  async keyCount(): Promise<number> {
    // From the key 0 to the end 0, which means no end; count_only.
    const all = [bytesField(1, new Uint8Array(1)), bytesField(2, new Uint8Array(1))];
    const reply = await this.call(RANGE_PATH, Buffer.concat([...all, numberField(9, 1)]));
    return Number(numberOf(reply, 4));
  }

  async status(): Promise<EtcdStatus> {
    const reply = await this.call(STATUS_PATH, new Uint8Array(0));
    const header = decodeFields(bytesOf(reply, 1));
    const leader = numberOf(reply, 4);
    return {
      isLeader: leader !== 0n && leader === numberOf(header, 2),
      leader,
      term: Number(numberOf(reply, 6)),
      revision: Number(numberOf(header, 3)),
    };
  }

  /** Fetches a backup. @returns its size */
  async snapshotBytes(): Promise<number> {
    return (await this.request(SNAPSHOT_PATH, new Uint8Array(0))).length;
  }

  close(): void {
    this.session?.destroy();
  }

  private async call(path: string, message: Uint8Array): Promise<Fields> {
    return decodeFields((await this.request(path, message)).subarray(GRPC_PREFIX_BYTES));
  }

  /** @throws if the server doesn't answer, or with an error. */
  private request(path: string, message: Uint8Array): Promise<Buffer> {
    return new Promise((resolve, reject) => {
      const request = this.open().request({
        ':method': 'POST',
        ':path': path,
        'content-type': 'application/grpc',
        te: 'trailers',
      });
      const chunks: Buffer[] = [];
      let status: unknown;
      const takeStatus = (headers: Record<string, unknown>) => {
        status ??= headers['grpc-status'];
      };
      request.on('response', takeStatus).on('trailers', takeStatus);
      request.on('data', (chunk: Buffer) => chunks.push(chunk)).on('error', reject);
      request.on('close', () => {
        if (status !== '0') return reject(new Error(`etcd: gRPC status ${status}`));
        resolve(Buffer.concat(chunks));
      });
      request.end(grpcMessage(message));
    });
  }

  private open(): ClientHttp2Session {
    if (this.session !== null && !this.session.closed && !this.session.destroyed) {
      return this.session;
    }
    const { ca, port } = this;
    const session = connect(`${ca === null ? 'http' : 'https'}://127.0.0.1:${port}`, {
      ...(ca === null ? {} : { ca }),
      settings: { initialWindowSize: WINDOW_BYTES },
    });
    session.on('connect', () => session.destroyed || session.setLocalWindowSize(WINDOW_BYTES));
    // Each call reports the failure, too.
    session.on('error', () => {});
    this.session = session;
    return session;
  }
}
