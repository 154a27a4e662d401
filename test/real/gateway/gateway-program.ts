import { type Command, DKVS, Program } from '../program.ts';

/** Starts `dkvs gateway` for these nodes, and waits until it listens at this port of loopback. */
export async function startGateway(
  nodes: readonly string[],
  port: number,
  flags: readonly string[] = [],
  dkvs: Command = DKVS,
): Promise<Program> {
  const places = [`--connect=${nodes}`, `--listen=127.0.0.1:${port}`];
  const gateway = new Program([...dkvs, 'gateway', ...flags, ...places]);
  await gateway.listens(port);
  return gateway;
}
