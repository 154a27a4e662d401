import { type LookupAddress, lookup as systemLookup } from 'node:dns';
import { isIP } from 'node:net';
import type { Lookup } from './lookup.ts';

const GETENT = '/usr/bin/getent';
/** The exit code of `getent` for a name without an address. */
const NOT_FOUND = 2;
/** `getent` would take `-x` for an option, and encodes international names only in some locales. */
const PLAIN_NAME = /^\w[\w.-]*$/;

/**
 * Resolves a host name like `dns.lookup`, but in a child process, which the end of this process doesn't
 * wait for. Node can't exit while one of its own threads is in a lookup, and with a dead name server that
 * takes many seconds. Where `getent` doesn't work, `dns.lookup` is used.
 */
export const abandonableLookup: Lookup = (hostname, options, done) => {
  const inProcess = () => systemLookup(hostname, options, done);
  if (process.platform !== 'linux' || hostname === 'localhost' || !PLAIN_NAME.test(hostname)) {
    inProcess();
    return;
  }
  const onExit = (error: { readonly code?: unknown } | null, output: string) => {
    // Each line begins with an address, in the order in which they should be tried.
    const found = [...new Set(output.match(/^\S+/gm))]
      .map((address): LookupAddress => ({ address, family: isIP(address) }))
      .filter(({ family }) => family !== 0);
    const [first] = found;
    if (error?.code === NOT_FOUND)
      done(Object.assign(new Error(`${hostname} has no address`), { code: 'ENOTFOUND' }), []);
    else if (error !== null || first === undefined) inProcess();
    else if (options.all === true) done(null, found);
    else done(null, first.address, first.family);
  };
  // Most commands name no host, and start sooner without this module.
  import('node:child_process')
    .then(({ execFile }) => execFile(GETENT, ['ahosts', hostname], onExit))
    .catch(inProcess);
};
