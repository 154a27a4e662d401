import { present } from '../../base/assert.ts';
import { wrongPassword } from '../../protocol/errors.ts';
import type { NewCommand } from '../../protocol/gateway.ts';
import { Batch } from '../batches/batch.ts';
import { type Effect, Step } from '../batches/step.ts';
import type { Receiver } from '../batches/steps.ts';
import { isError, type RawReply, textOf } from '../cluster/replies.ts';
import type { Connection } from '../connections/connection.ts';
import { admit } from '../connections/links.ts';
import type { Task } from '../tasks.ts';
import { type Command, questionAbout } from './command.ts';
import { answer } from './replying.ts';

// Commands that change the state of the link. The gateway fetches that state with their replies, and
// gives it to the next link (connections/setup.ts).

/** Runs these commands as one step. */
export function* changeState(
  connection: Connection,
  commands: readonly Command[],
  effect: Effect = 'local',
): Task {
  const { setup } = connection;
  const { hasQueuedSetup, login } = setup;
  const receive: Receiver = (command, reply) => {
    if (command.kind === 'login') noteLogin(connection, command, reply);
    answer(connection, command, reply);
  };
  const step = new Step(present(commands.at(-1), 'a command'), effect, commands.slice(0, -1));
  const batch = new Batch(connection, [step], receive, 'stateful');
  yield* batch.run();
  if (batch.state !== null) setup.update(batch.state, commands);
  else missed(connection, commands);
  if (batch.state === null && effect === 'write' && hasQueuedSetup) connection.finish();
  settleLogin(connection, setup.login !== login);
}

/** Writers may pass a client during its first login, or during the logins that directly follow it.
 *  So if that client has left, its writes must not run after a failure (connections/departures.ts). */
function settleLogin(connection: Connection, hasLoggedIn: boolean): void {
  const { input, hasInputEnded, isAdmitted } = connection;
  const isStranger = connection.isInFirstLogins || (hasLoggedIn && !isAdmitted);
  if (isStranger && hasInputEnded && connection.hasJustFailed) connection.abandon();
  connection.isInFirstLogins = isStranger && input.beginsWithLogin;
  if (hasLoggedIn) admit(connection);
}

/** Runs the next command, which is AUTH or HELLO. It goes alone, because a node may delay each one. */
export function* logIn(connection: Connection): Task {
  connection.awaitsLogin = true;
  yield* changeState(connection, [connection.input.take()]);
  connection.awaitsLogin = false;
}

function noteLogin(connection: Connection, command: Command, reply: RawReply): void {
  if (!isError(reply)) {
    connection.setup.loggedIn(command);
    if (!connection.hasInputEnded) connection.wrongPasswords = 0;
  } else if (textOf(reply) === wrongPassword.text) {
    connection.wrongPasswords++;
    connection.context.departures.noteWrongPassword();
  }
}

/** Asks the node about the next command, which the gateway doesn't know, and passes a rejection on.
 *  @returns how to run the command; null if it is answered, or the connection must end */
export function* classify(connection: Connection): Task<NewCommand | null> {
  const { input, setup } = connection;
  const command = input.next;
  const replies: RawReply[] = [];
  const step = new Step(questionAbout(command), 'local');
  const batch = new Batch(connection, [step], (_, reply) => replies.push(reply), 'stateful');
  yield* batch.run();
  const [reply] = replies;
  if (reply === undefined || connection.isGone) return null;
  const kind = textOf(reply);
  if (kind === 'write' || kind === 'relay') return kind;
  answer(connection, input.take(), reply);
  if (batch.state !== null) setup.update(batch.state);
  else missed(connection, [command]);
  return null;
}

function missed({ link, setup }: Connection, commands: readonly Command[]): void {
  for (const command of commands) setup.missed(command);
  link?.retire();
}
