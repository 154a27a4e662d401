import { Readable } from 'node:stream';
import { FakeIo } from '../cli/fake-io.ts';
import { type DkvsResult, runDkvs } from '../cli/run-dkvs.ts';
import { serveTold } from '../cli/test-machine-server.ts';
import type { TestMachine } from '../kv/test-machine.ts';

export const latin1 = (text: string): Buffer => Buffer.from(text, 'latin1');

/** `FakeIo` delivers a few bytes at a time, which takes too long for a larger input. */
const SMALL_BYTES = 4096;

/** Runs `dkvs import` with this standard input. */
export async function runImport(
  input: Uint8Array | string,
  ...flags: string[]
): Promise<DkvsResult> {
  const io = new FakeIo();
  io.stdin = Buffer.from(input);
  if (input.length > SMALL_BYTES) {
    Object.defineProperty(io, 'input', { value: { chunks: () => Readable.from([io.stdin]) } });
  }
  return await runDkvs(['import', ...flags], { io });
}

export const dryRun = (input: Uint8Array | string, ...flags: string[]): Promise<DkvsResult> =>
  runImport(input, '--dry-run', ...flags);

export async function importInto(
  kv: TestMachine,
  input: Uint8Array | string,
  ...flags: string[]
): Promise<DkvsResult> {
  const server = await serveTold(kv);
  try {
    return await runImport(input, '--connect', server.address, '--timeout=120s', ...flags);
  } finally {
    await server.close();
  }
}

/** An RDB file without a checksum. @param parts texts are byte strings */
export function fileOf(...parts: readonly (string | number)[]): Buffer {
  const bytes = parts.map((part) => (typeof part === 'number' ? Buffer.of(part) : latin1(part)));
  return Buffer.concat([latin1('REDIS0011'), ...bytes, Buffer.of(0xff), Buffer.alloc(8)]);
}

/** A text with its length in front. */
export function text(value: string): string {
  if (value.length < 64) return String.fromCharCode(value.length) + value;
  const length = Buffer.alloc(4);
  length.writeUInt32BE(value.length);
  return `\x80${length.toString('latin1')}${value}`;
}
