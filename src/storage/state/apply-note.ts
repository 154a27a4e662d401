import { ByteReader, ByteWriter } from '../../base/bytes/bytes.ts';
import { native } from '../../base/bytes/native.ts';
import { type Disk, DiskError, type DiskFile, openIfThere } from '../../platform/disk.ts';

/*
 * The file `applying` says which entry a process is applying (replica/applying/fatal-entries.ts). It has to
 * outlive the process, but not the machine, so it is never synced. Nothing depends on it: errors are
 * ignored, and a damaged file counts as missing.
 *
 *     index u64 · opcode u8 · attempts u32 · CRC-32 of these u32
 */
const NAME = 'applying';
const BODY_BYTES = 13;
const NOTE_BYTES = BODY_BYTES + 4;

export interface ApplyNote {
  readonly index: number;
  /** The operation code of the entry's command. */
  readonly opcode: number;
  /** How many processes have begun to apply the entry. None has finished it. */
  readonly attempts: number;
}

export class ApplyNoteFile {
  private readonly disk: Disk;
  private file: DiskFile | null = null;

  constructor(disk: Disk) {
    this.disk = disk;
  }

  get isOpen(): boolean {
    return this.file !== null;
  }

  read(): ApplyNote | null {
    let note: ApplyNote | null = null;
    this.attempt(() => {
      const file = openIfThere(this.disk, NAME);
      if (file === null) return;
      const bytes = file.readSync(0, NOTE_BYTES);
      file.close();
      const reader = new ByteReader(bytes, 0, bytes.length);
      const found = { index: reader.u64(), opcode: reader.u8(), attempts: reader.u32() };
      const checksum = reader.u32();
      if (reader.ok && checksum === native.crc32(bytes, 0, BODY_BYTES, 0)) note = found;
    });
    return note;
  }

  /** Writes the note. The file stays open, so that another note costs only one system call. */
  write({ index, opcode, attempts }: ApplyNote): void {
    const writer = new ByteWriter(NOTE_BYTES).u64(index).u8(opcode).u32(attempts);
    writer.u32(native.crc32(writer.bytes, 0, BODY_BYTES, 0));
    this.attempt(() => {
      this.file ??= openIfThere(this.disk, NAME) ?? this.disk.create(NAME);
      this.file.writeSync(0, writer.view());
    });
  }

  close(): void {
    const { file } = this;
    this.file = null;
    this.attempt(() => file?.close());
  }

  remove(): void {
    this.close();
    this.attempt(() => this.disk.removeIfThere(NAME));
  }

  private attempt(step: () => void): void {
    try {
      step();
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
    }
  }
}
