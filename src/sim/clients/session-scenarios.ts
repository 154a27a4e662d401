import { pick } from '../pick.ts';
import { respText } from '../reference/command-text.ts';
import { SCRIPTS } from '../reference/scripts.ts';
import type { ClientScenario } from './client-scenarios.ts';
import { outcomeText } from './observed-outcome.ts';
import type { Operator } from './operator.ts';

// Client scenarios for sessions (ONCE), whose commands take effect once, however often they are sent.

/** How many commands a client sends in one session. */
const COUNT = 4;
/** How many times a client sends the same command at most, while it gets no reply. */
const ATTEMPTS_MAX = 8;

/** Increments a counter four times in a session. It retries each command until it has a reply, and
 *  sometimes once more, like a client that has lost the reply. */
export function* countOnce(operator: Operator): ClientScenario {
  const { nowMs: sinceMs, observer, random } = operator;
  const session = respText(yield* operator.local('ONCE', 'OPEN')).slice(1);
  const counter = operator.uniqueName('once');
  const isCollection = random.chance(0.3);
  // The reply to either RPUSH or HINCRBY shows how many times the command has been applied.
  const counting =
    isCollection && random.chance(0.5) ? ['RPUSH', counter, 'x'] : ['HINCRBY', counter, 'n', '1'];
  for (let sequence = 1; sequence <= COUNT; sequence++) {
    const once = ['ONCE', session, `${sequence}`, 'ACK', `${sequence - 1}`];
    const isTransaction = !isCollection && random.chance(0.3);
    const plain = isCollection ? counting : ['INCR', counter];
    const isScript = !isCollection && random.chance(0.3);
    const single = isScript ? ['EVAL', SCRIPTS.count.source, '1', counter] : plain;
    const command = isTransaction ? ['TRANSACTION', '2', 'INCR', counter] : single;
    const replies: string[] = [];
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      const outcome = yield* operator.call([...once, ...command]);
      const reply = outcomeText(outcome);
      // The scenario ends if the session has expired, or if the cluster has too many sessions.
      if (reply.startsWith('-NOSESSION') || reply.startsWith('-ONCEFULL')) return;
      // The scenario ends if an earlier attempt was refused because the disks were full.
      if (reply.startsWith('-CANCELLED') && replies.length === 0) return;
      if (reply !== '') replies.push(reply);
      if (replies.length > 0 && random.chance(0.7)) break;
    }
    const expected = isTransaction ? `[:${sequence}]` : `:${sequence}`;
    observer.claimed({
      invariant: 'R4',
      sinceMs,
      holds: replies.every((reply) => reply === expected),
      text: () =>
        `command ${sequence} of session ${session} got the replies ${replies.join(', ')}; each ` +
        `should be ${expected}`,
      covers: replies.length > 1 ? 'command of a session retried' : null,
    });
    if (replies.length === 0) return;
  }
}

/** Retries a command much later. The session may have expired, but the command never runs again. */
export function* retryLate(operator: Operator): ClientScenario {
  const { nowMs: sinceMs, observer, random } = operator;
  const session = respText(yield* operator.local('ONCE', 'OPEN')).slice(1);
  const counter = operator.uniqueName('late');
  const command = ['ONCE', session, '1', 'ACK', '0', 'INCR', counter];
  if (outcomeText(yield* operator.call(command)) !== ':1') return;
  yield { pauseMs: pick(random, [10, 1000, 5000]) };
  const again = outcomeText(yield* operator.call(command));
  // The linearizability check leaves out the commands of sessions, so it must not see this read either.
  const value = respText(yield* operator.read('GET', counter));
  const isForgotten = again.startsWith('-NOSESSION');
  observer.claimed({
    invariant: 'R4',
    sinceMs,
    holds: (['', ':1'].includes(again) || isForgotten) && value === '$1',
    text: () => `a retried command got the reply ${again}, and ${counter} is ${value}`,
    covers: isForgotten ? 'command of a forgotten session retried' : null,
  });
}
