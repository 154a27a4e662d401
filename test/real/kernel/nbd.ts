import { createServer, type Server, type Socket } from 'node:net';
import type { Drive } from './drive.ts';

// As much of the Network Block Device protocol as QEMU needs. Messages are written in hexadecimal.

const GREETING = 'NBDMAGICIHAVEOPT\0\x03';
const OPTION_GO = 7;
const OPTION_REPLY = { magic: '0003e889045565a9', ack: 1, info: 3, unsupported: 2 ** 31 + 1 };
const CAN_FLUSH = '0005';
const COMMAND = { read: 0, write: 1, flush: 3 };
const REPLY_MAGIC = '67446698';
const EIO = 5;

const hex = (number: number, bytes: number) => number.toString(16).padStart(2 * bytes, '0');

/** Serves a drive at a Unix socket. */
export function serveDrive(drive: Drive, path: string): Server {
  return createServer((socket) => {
    converse(drive, socket).catch(() => socket.destroy());
  }).listen(path);
}

/** @throws when the connection ends */
async function converse(drive: Drive, socket: Socket): Promise<never> {
  const read = readerOf(socket);
  socket.write(GREETING);
  await read(4);
  for (let option = 0; option !== OPTION_GO;) {
    const head = await read(16);
    option = head.readUInt32BE(8);
    await read(head.readUInt32BE(12));
    const reply = (type: number, data = '') => {
      const fields = [option, type, data.length / 2].map((field) => hex(field, 4));
      socket.write(OPTION_REPLY.magic + fields.join('') + data, 'hex');
    };
    if (option === OPTION_GO) {
      reply(OPTION_REPLY.info, `0000${hex(drive.bytes.length, 8)}${CAN_FLUSH}`);
      reply(OPTION_REPLY.ack);
    } else reply(OPTION_REPLY.unsupported);
  }
  for (;;) {
    const head = await read(28);
    const command = head.readUInt16BE(6);
    const at = Number(head.readBigUInt64BE(16));
    const length = head.readUInt32BE(24);
    const hasFailed = command === COMMAND.write && !drive.write(at, await read(length));
    if (command === COMMAND.flush) drive.flush();
    socket.write(REPLY_MAGIC + hex(hasFailed ? EIO : 0, 4) + head.toString('hex', 8, 16), 'hex');
    if (command === COMMAND.read) socket.write(drive.bytes.subarray(at, at + length));
  }
}

function readerOf(socket: Socket): (length: number) => Promise<Buffer> {
  const chunks = socket[Symbol.asyncIterator]();
  let rest = Buffer.alloc(0);
  return async (length) => {
    const bytes = Buffer.allocUnsafe(length);
    for (let at = 0; at < length;) {
      if (rest.length === 0) {
        const { done, value } = await chunks.next();
        if (done) throw new Error('the connection has ended');
        rest = value;
      }
      const count = rest.copy(bytes, at);
      at += count;
      rest = rest.subarray(count);
    }
    return bytes;
  };
}
