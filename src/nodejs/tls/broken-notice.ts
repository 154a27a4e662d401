import type { TLSSocket } from 'node:tls';
import { tlsDetail } from './error-code.ts';
import type { TlsNotice } from './settings.ts';

/** Reports it if TLS fails on a connection whose handshake has succeeded. A reset isn't TLS's failure. */
export function noticeIfBroken(socket: TLSSocket, onNotice?: (notice: TlsNotice) => void): void {
  if (onNotice === undefined) return;
  const host = socket.remoteAddress ?? '';
  socket.once('error', (error: NodeJS.ErrnoException) => {
    if (error.code?.startsWith('ERR_SSL_'))
      onNotice({ kind: 'broken', host, detail: tlsDetail(error) });
  });
}
