import type { Holder, Ledger } from './ledger.ts';
import { Line } from './line.ts';
import { SCARCE_SHARE, TRANSFER_BYTES, UPLOADS_SHARE } from './rules.ts';

/** An upload that has lasted until a check counts less, because it isn't copied while it arrives. */
const SLOW_WEIGHT = 1 / 8;

interface Uploader extends Holder {
  readonly activity: { readonly inputBytes: number };
  readonly socket: { readonly source: unknown };
}

export interface UploadsHost<Client> {
  /** The memory for clients, as far as the process can still grow. */
  growthBytes(): number;
  /** The length of the requests that have arrived, and await their results. */
  pendingBytes(): number;
  /** Lets the input of an admitted client flow. */
  resume(client: Client): void;
}

interface Upload {
  /** The expected length of the request, and the part of it that is reserved. */
  bytes: number;
  weight: number;
  /** How much the client had sent at the last check. */
  inputBytes: number;
}

/** Makes long requests wait in the kernel while those in flight fill their share of a node's memory. An
 *  admitted one is read to its end, unless the older ones will take half of the account. */
export class Uploads<Client extends Uploader> {
  private readonly ledger: Ledger<Client>;
  private readonly host: UploadsHost<Client>;
  private readonly line = new Line<Client>();
  /** Those in the line have the weight 0. */
  private readonly uploads = new Map<Client, Upload>();
  /** The admitted uploads that wait for older ones. */
  private readonly halted = new Set<Client>();
  private reservedBytes = 0;
  /** The length of the last admitted upload, less `bytesMax` for each check since. */
  private debtBytes = 0;

  constructor(ledger: Ledger<Client>, host: UploadsHost<Client>) {
    this.ledger = ledger;
    this.host = host;
  }

  get size(): number {
    return this.uploads.size;
  }

  has(client: Client): boolean {
    return this.uploads.has(client);
  }

  private get bytesMax(): number {
    return UPLOADS_SHARE * this.host.growthBytes();
  }

  /**
   * Called when a client needs more bytes for its request. `release` must follow.
   * @param bytes the expected length of the request
   * @param arrivedBytes how much of it is there. A length that is only announced reserves nothing.
   * @returns false if the connection must stop reading. It is resumed when it is admitted.
   */
  mayRead(client: Client, bytes: number, arrivedBytes: number): boolean {
    const { line, uploads } = this;
    const upload = uploads.get(client);
    if (upload !== undefined) this.reserve(upload, bytes, upload.weight);
    else {
      const longBytes = Math.min(TRANSFER_BYTES, this.bytesMax / 8);
      if (bytes <= longBytes || arrivedBytes < longBytes / 4) return true;
      uploads.set(client, { bytes, weight: 0, inputBytes: client.activity.inputBytes });
      if (line.size === 0 && this.hasRoom) this.admit(client);
      else line.join(client, client.socket.source);
      this.ledger.checkLater();
    }
    if (line.has(client)) return false;
    if (this.mayGrow(client)) return true;
    this.halted.add(client);
    return false;
  }

  /** Slow uploads reserve less than their length, so they may not all fit if they speed up together. */
  private mayGrow(client: Client): boolean {
    const { ledger, line, uploads } = this;
    let leftBytes = SCARCE_SHARE * ledger.bytesMax;
    // The next read may double the memory of each.
    if (2 * ledger.usedBytes <= leftBytes) return true;
    for (const [older, { bytes }] of uploads) {
      if (older === client || leftBytes <= 0) break;
      if (!line.has(older) && !ledger.isStuck(older)) leftBytes -= bytes;
    }
    return leftBytes > 0;
  }

  /** Called when the request is complete, or its connection has closed. */
  release(client: Client): void {
    const upload = this.uploads.get(client);
    if (upload !== undefined) this.reserve(upload, 0, 0);
    this.uploads.delete(client);
    this.line.leave(client);
    this.halted.delete(client);
  }

  /** Admits the waiting requests that fit. Called in each turn. */
  run(): void {
    if (this.halted.size > 0) this.resumeHalted();
    while (this.line.size > 0 && this.hasRoom) this.admitNext();
  }

  /** No client can keep the others waiting: a stuck upload reserves nothing, and while hardly anything
   *  arrives, each check admits up to `bytesMax` beyond the limit. */
  check(): void {
    const { ledger, line } = this;
    let arrivedBytes = 0;
    for (const [client, upload] of this.uploads) {
      if (line.has(client)) continue;
      arrivedBytes += client.activity.inputBytes - upload.inputBytes;
      upload.inputBytes = client.activity.inputBytes;
      this.reserve(upload, upload.bytes, ledger.isStuck(client) ? 0 : SLOW_WEIGHT);
    }
    this.debtBytes -= this.bytesMax;
    const isIdle = arrivedBytes < TRANSFER_BYTES && ledger.mayBegin(this, 0);
    const mayExceed = (isIdle || this.reservedBytes === 0) && this.halted.size === 0;
    if (mayExceed && this.debtBytes <= 0 && line.size > 0) ledger.began(this.admitNext(), this);
    this.run();
  }

  private resumeHalted(): void {
    for (const client of this.halted) {
      if (!this.mayGrow(client)) continue;
      this.halted.delete(client);
      this.host.resume(client);
    }
  }

  private get hasRoom(): boolean {
    return this.reservedBytes + this.host.pendingBytes() < this.bytesMax;
  }

  private admitNext(): Client {
    const client = this.line.take(() => true, this.ledger.hasStuck)!;
    this.admit(client);
    this.host.resume(client);
    return client;
  }

  private admit(client: Client): void {
    const upload = this.uploads.get(client)!;
    this.reserve(upload, upload.bytes, 1);
    this.debtBytes = upload.bytes;
  }

  private reserve(upload: Upload, bytes: number, weight: number): void {
    this.reservedBytes += weight * bytes - upload.weight * upload.bytes;
    upload.bytes = bytes;
    upload.weight = weight;
  }
}
