import { Batch } from '../batches/batch.ts';
import { Step } from '../batches/step.ts';
import type { Receiver } from '../batches/steps.ts';
import { isError } from '../cluster/replies.ts';
import type { Connection } from '../connections/connection.ts';
import type { Input } from '../connections/input.ts';
import type { Task } from '../tasks.ts';
import { type CommandClass, mayConcernConnection } from './classes.ts';
import { type Command, nameIn, questionAbout } from './command.ts';
import { answer } from './replying.ts';

// Selects the commands that share a batch. Any other command is sent alone, or with commands of its
// class.

const isPlain = (kind: CommandClass): kind is 'write' | 'read' | 'local' =>
  kind === 'write' || kind === 'read' || kind === 'local';

/** Whether SELECT may join a batch. An invalid command before it would force a new link. That would lose
 *  the watched keys. */
export const mayPipelineSelect = ({ setup }: Connection): boolean => !setup.state.isWatching;

/** Whether all commands from MULTI to EXEC have arrived, and can be one step. */
export function hasWholeTransaction({ input: { commands }, setup }: Connection): boolean {
  for (let at = 1; at < commands.length && !setup.state.isWatching; at++) {
    const { kind } = commands.at(at);
    if (!isPlain(kind)) return kind === 'exec';
  }
  return false;
}

/** Whether the command is unknown, but its rejection can't change the state of the link. */
export const isHarmlessUnknown = ({ args, kind }: Command): boolean =>
  kind === 'unknown' && !mayConcernConnection(nameIn(args));

/** Runs the client's next commands in one batch. */
export function pipeline(connection: Connection): Task {
  const steps: Step[] = [];
  for (let step = takeStep(connection); step !== null; step = takeStep(connection))
    steps.push(step);
  const questions = questionsFor(connection.input);
  for (const question of questions.keys()) steps.push(new Step(question, 'local'));
  const receive: Receiver = (command, reply) => {
    const unknown = questions.size === 0 ? undefined : questions.get(command);
    if (unknown === undefined) answer(connection, command, reply);
    else unknown.verdict = isError(reply) ? reply.slice() : 'new';
  };
  return new Batch(connection, steps, receive, 'plain').run();
}

/** @returns null if the next command can't join the batch */
function takeStep(connection: Connection): Step | null {
  const { input } = connection;
  if (input.commands.length === 0) return null;
  const { kind, verdict } = input.next;
  if (isPlain(kind)) return new Step(input.take(), kind);
  if (kind === 'select' && mayPipelineSelect(connection)) return new Step(input.take(), 'local');
  if (verdict !== null && verdict !== 'new') {
    const step = new Step(input.take(), 'local');
    step.reject([verdict]);
    return step;
  }
  if (kind !== 'multi' || !hasWholeTransaction(connection)) return null;
  const queued = input.takeWhile((command) => command.kind !== 'exec');
  const effect = queued.some((command) => command.kind === 'write') ? 'write' : 'read';
  return new Step(input.take(), effect, queued);
}

/**
 * A batch ends before an unknown command, which may be newer than the gateway. The batch also asks the
 * node about all such commands in advance, so that those that are merely invalid don't end the next batch
 * too.
 * @returns a map from each question (GATEWAY CLASSIFY) to the command that it is about
 */
function questionsFor({ commands }: Input): ReadonlyMap<Command, Command> {
  if (commands.length === 0) return NO_QUESTIONS;
  const questions = new Map<Command, Command>();
  for (let at = 0; at < commands.length; at++) {
    const command = commands.at(at);
    if (command.verdict === null && isHarmlessUnknown(command))
      questions.set(questionAbout(command), command);
    else if (at === 0 || !isPlain(command.kind)) break;
  }
  return questions;
}

const NO_QUESTIONS: ReadonlyMap<Command, Command> = new Map();
