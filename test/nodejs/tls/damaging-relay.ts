import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';

/** A TLS record of application data that no key decrypts. */
const DAMAGED = Buffer.concat([Buffer.from([0x17, 3, 3, 0, 40]), Buffer.alloc(40, 7)]);

export type Side = 'dialer' | 'acceptor';

/** Relays connections on loopback, until it sends one side a damaged record. */
export async function damagingRelay(targetPort: number) {
  const pairs: Record<Side, Socket>[] = [];
  const server = createServer({ allowHalfOpen: true }, (dialer) => {
    const acceptor = connect({ host: '127.0.0.1', port: targetPort, allowHalfOpen: true });
    dialer.pipe(acceptor).pipe(dialer);
    for (const socket of [dialer, acceptor]) socket.on('error', () => {});
    pairs.push({ dialer, acceptor });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    port: (server.address() as AddressInfo).port,
    /** Nothing is relayed afterwards, so that side must close by itself. Resolves when it has. */
    async damage(side: Side): Promise<void> {
      const closings = pairs.map((pair) => {
        for (const socket of Object.values(pair)) socket.unpipe().resume();
        pair[side].write(DAMAGED);
        return new Promise((resolve) => pair[side].once('end', resolve).once('close', resolve));
      });
      await Promise.all(closings);
    },
    close(): void {
      server.close();
      for (const pair of pairs) for (const socket of Object.values(pair)) socket.destroy();
    },
  };
}
