import type { Outcome } from '../../client/outcome.ts';
import type { SimClaim } from '../observer.ts';
import type { Loss } from './gateway-host.ts';
import type { GatewayPlan } from './gateway-plan.ts';

/** A longer wait shows that a command has met a fault. */
const USUAL_MAX_MS = 250;
/** While nothing fails, a pipeline may also take so many round trips to the nodes. */
const USUAL_ROUND_TRIPS = 10;
/** The only error that the programs cause themselves. */
const OWN_MISTAKE = 'ERR syntax error';
const LOST_LOGIN = /^(NOAUTH|NOPERM|WRONGPASS) /;

/** A pipeline that a program has sent to a gateway. */
export interface GatewayExchange {
  readonly client: number;
  readonly outcomes: readonly Outcome[];
  /** Why the gateway has ended the connection; null if it hasn't. */
  readonly loss: Loss | null;
  readonly endedAtMs: number;
  /** How long the program has waited for a running gateway, beyond the time for which its commands may
   *  block. */
  readonly delayMs: number;
  /** Whether nothing has failed meanwhile. */
  readonly isCalm: boolean;
  /** Whether the commands can run in a session. */
  readonly isRepeatable: boolean;
}

/** Whether a gateway has answered that it doesn't know the outcome. */
export const isLostOutcome = (outcome: Outcome): boolean =>
  outcome.kind === 'refused' && outcome.text.startsWith('UNKNOWN ');

export const usualDelayMaxMs = ({ roundTripMs }: GatewayPlan): number =>
  USUAL_MAX_MS + USUAL_ROUND_TRIPS * roundTripMs;

/** A program never loses its connection, its login or a result (R22). One failed node only delays it
 *  (L21), and nothing else does (L22). */
export function* gatewayClaims(plan: GatewayPlan, seen: GatewayExchange): Generator<SimClaim> {
  const { delayMaxMs, forgetsSessions } = plan;
  const { client, delayMs, endedAtMs: sinceMs, isCalm, isRepeatable, loss, outcomes } = seen;
  const claim = (invariant: string, holds: boolean, what: string, covers?: string): SimClaim => {
    const text = () => `at the gateway, c${client} ${what}`;
    return { invariant, sinceMs, holds, text, covers: covers ? `gateway: ${covers}` : null };
  };
  yield claim('R22', loss !== 'unexplained', 'has lost its connection');
  for (const outcome of outcomes) {
    if (outcome.kind === 'unavailable') {
      yield claim('R22', !LOST_LOGIN.test(outcome.reason), `got ${outcome.reason}`);
      yield claim('L21', delayMaxMs === null, `got ${outcome.reason}`);
    } else if (outcome.kind !== 'refused') continue;
    else if (!isLostOutcome(outcome))
      yield claim('R22', outcome.text === OWN_MISTAKE, `got ${outcome.text}`);
    else if (isRepeatable)
      yield claim('R22', forgetsSessions, `got ${outcome.text}`, 'outcome lost with its session');
    else yield claim('L22', !isCalm, `got ${outcome.text}`, 'outcome lost without a session');
  }
  if (delayMaxMs === null || delayMs <= usualDelayMaxMs(plan)) return;
  const waited = `has waited for ${Math.round(delayMs)} ms`;
  const isAnswered = outcomes.every(({ kind }) => kind !== 'unknown');
  const covers = `client ${isAnswered ? 'answered after' : 'left during'} an outage`;
  yield claim('L22', !isCalm, `${waited}, although nothing has failed`);
  yield claim('L21', delayMs <= delayMaxMs, waited, covers);
}
