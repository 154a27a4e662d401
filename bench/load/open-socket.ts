import { once } from 'node:events';
import { createConnection, type Socket } from 'node:net';
import { connect } from 'node:tls';
import { encodeRequest } from '../../src/protocol/resp/request-writer.ts';

/** How the connections of a load reach a server that is secured. */
export interface LoadAccess {
  /** The certificate of the authority, for TLS; null: without TLS. */
  readonly ca: string | null;
  /** A user and a password; null: no login. */
  readonly login: readonly [user: string, password: string] | null;
}

const HOST = '127.0.0.1';

/**
 * Resolves when commands can be sent.
 * @param firstCommand sent after the login; empty for none.
 * @param ALPNProtocols the protocols that the TLS handshake offers.
 * @throws if the server refuses the login or the first command.
 */
export async function openSocket(
  port: number,
  access: LoadAccess | null,
  firstCommand: readonly string[] = [],
  ALPNProtocols: string[] = [],
): Promise<Socket> {
  const place = { host: HOST, port, noDelay: true };
  const ca = access?.ca ?? null;
  const socket = ca === null ? createConnection(place) : connect({ ...place, ca, ALPNProtocols });
  await once(socket, ca === null ? 'connect' : 'secureConnect');
  const login = access?.login ?? null;
  if (login !== null) await send(socket, ['AUTH', ...login], 'the login');
  if (firstCommand.length > 0) await send(socket, firstCommand, firstCommand.join(' '));
  return socket;
}

/** @throws unless the server replies OK. */
async function send(socket: Socket, command: readonly string[], title: string): Promise<void> {
  socket.write(encodeRequest(command));
  const [reply] = (await once(socket, 'data')) as [Buffer];
  if (reply.toString() === '+OK\r\n') return;
  socket.destroy();
  throw new Error(`${title} was refused: ${reply}`);
}
