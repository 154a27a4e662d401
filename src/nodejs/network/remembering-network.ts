import type { Address, Stream, StreamHandlers } from '../../platform/network.ts';
import type { TlsPolicy } from '../tls/policy.ts';
import { KnownName, type NameOptions } from './known-name.ts';
import { type Lookup, SharedLookup } from './lookup.ts';
import { NodeNetwork } from './network.ts';
import type { NodeStream } from './stream.ts';

/**
 * A network that dials a host at its last known addresses, so that it needs no name server while no
 * host moves (known-name.ts). Only the lookup changes: TLS still verifies the host's name.
 */
export class RememberingNetwork extends NodeNetwork {
  private readonly known: ReadonlyMap<string, KnownName>;

  constructor(tls: TlsPolicy | null, options: NameOptions) {
    const known = new Map<string, KnownName>();
    const lookup: Lookup = (host, lookupOptions, done) => {
      const name = known.get(host) ?? new KnownName(host, options);
      known.set(host, name);
      name.find(lookupOptions, (error, addresses) => {
        if (error !== null || lookupOptions.all === true) done(error, [...addresses]);
        else done(null, addresses[0]!.address, addresses[0]!.family);
      });
    };
    super(() => {}, new SharedLookup(lookup), tls);
    this.known = known;
  }

  override connect(address: Address, handlers: StreamHandlers, timeoutMs?: number): Stream {
    const stream = super.connect(address, handlers, timeoutMs) as NodeStream;
    this.known.get(address.host)?.watch(stream, address.ip === undefined);
    return stream;
  }
}
