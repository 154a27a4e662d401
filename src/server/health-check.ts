// How `dkvs cluster` checks a node that runs with `--relayed`: it writes the line CHECK to the node's
// standard input, and the node answers with a line on its standard output. This needs no login.

export const CHECK = 'check';

export interface Health {
  /** The node's port on 127.0.0.1 that has the mode `standalone`. */
  readonly port: number;
  /** The node's role, or `unready` if `/health/ready` would fail. */
  readonly state: 'leader' | 'follower' | 'unready';
}

export const formatHealth = ({ port, state }: Health): string => `health ${port} ${state}`;

/** @returns null for any other line */
export function parseHealth(line: string): Health | null {
  const match = /^health (\d+) (leader|follower|unready)$/.exec(line);
  return match && { port: Number(match[1]), state: match[2] as Health['state'] };
}
