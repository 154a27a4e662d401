import type { Outcome } from '../../client/outcome.ts';
import type { SimClaim } from '../observer.ts';
import type { GatewayPlan } from './gateway-host.ts';

/** A longer wait shows that a command has met a fault. */
const USUAL_MAX_MS = 250;
/** The only error that the programs cause themselves. */
const OWN_MISTAKE = 'ERR syntax error';

/** A pipeline that a program has sent to the gateway. */
export interface GatewayExchange {
  readonly client: number;
  readonly outcomes: readonly Outcome[];
  /** Whether the gateway has ended the connection. */
  readonly wasClosed: boolean;
  readonly endedAtMs: number;
  /** How long the program has waited, beyond the time for which its commands may block. */
  readonly delayMs: number;
}

/** A program never loses its connection or a result (R22), and one failed node only delays it (L21). */
export function* gatewayClaims(
  { delayMaxMs }: GatewayPlan,
  { client, delayMs, endedAtMs: sinceMs, outcomes, wasClosed }: GatewayExchange,
): Generator<SimClaim> {
  const claim = (invariant: string, holds: boolean, what: string): SimClaim => {
    const text = () => `at the gateway, c${client} ${what}`;
    return { invariant, sinceMs, holds, text, covers: null };
  };
  yield claim('R22', !wasClosed, 'has lost its connection');
  for (const outcome of outcomes) {
    if (outcome.kind === 'refused')
      yield claim('R22', outcome.text === OWN_MISTAKE, `got ${outcome.text}`);
    if (outcome.kind === 'unavailable')
      yield claim('L21', delayMaxMs === null, `got ${outcome.reason}`);
  }
  if (delayMaxMs === null || delayMs <= USUAL_MAX_MS) return;
  const isAnswered = outcomes.every(({ kind }) => kind !== 'unknown');
  yield {
    ...claim('L21', delayMs <= delayMaxMs, `has waited for ${Math.round(delayMs)} ms`),
    covers: `gateway: client ${isAnswered ? 'answered after' : 'left during'} an outage`,
  };
}
