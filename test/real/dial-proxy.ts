import { Socket } from 'node:net';

/*
 * Loaded into a node with `--import`, so that it dials its peers at the ports that a LinkProxy has
 * opened for it. The query of this module's URL maps the one port to the other.
 */

const routes = new URL(import.meta.url).searchParams;
const { connect } = Socket.prototype;

Socket.prototype.connect = function (this: Socket, ...args: unknown[]) {
  // `net.connect` passes its arguments in one array.
  const [options] = args.flat() as [{ port?: number }];
  const port = routes.get(`${options.port}`);
  if (port !== null) options.port = Number(port);
  return Reflect.apply(connect, this, args);
};
