import type { Socket } from 'node:net';
import { findFunctions } from '../c-library.ts';

/** Linux's request for the length of a socket's send queue, on these processors. */
const SIOCOUTQ = 0x5411;
const IS_KNOWN = process.platform === 'linux' && ['x64', 'arm64'].includes(process.arch);

const length = new Int32Array(new ArrayBuffer(4));
const lengthBytes = Buffer.from(length.buffer);

const findIoctl = () =>
  findFunctions({ ioctl: { arguments: ['int32', 'uint64', 'pointer'], return: 'int32' } })?.ioctl;

/** Undefined until it is needed. */
let ioctl: ReturnType<typeof findIoctl> | null;

/** The bytes that the kernel holds for the other side of a socket; 0 if that is unknown. */
export function kernelQueueBytes(socket: Socket): number {
  const { fd = -1 } = (socket as { _handle?: { fd?: number } | null })._handle ?? {};
  if (!IS_KNOWN || fd < 0) return 0;
  if (ioctl === undefined) ioctl = findIoctl() ?? null;
  return ioctl?.(fd, BigInt(SIOCOUTQ), lengthBytes) === 0 ? length[0]! : 0;
}
