import type { Entry } from '../../../base/log/entry.ts';
import type { Outcome } from '../../../client/outcome.ts';
import { findsNothing } from '../../linearizability/attempts.ts';
import { type SimNode, type SimOperation, Violation } from '../../observer.ts';
import { loggedText, respText, shownReply } from '../../reference/command-text.ts';
import { NIL } from '../../reference/store.ts';
import type { InternedCommand } from '../run-history/command-interner.ts';
import { CommandChecker } from './command-checker.ts';

/** The counters shared by all operations with the same words. */
interface Account {
  readonly words: readonly string[];
  /** How many operations with these words clients have started. */
  asked: number;
  /** How many of the operations were answered with an error that says they will never be applied. */
  denied: number;
  /** How many log entries with these words had an effect. */
  applied: number;
  /** The replies of the applied entries that no client has received yet. */
  readonly undelivered: string[];
  /** When an attempt of a blocking pop with these words last found nothing. */
  foundNothingAtMs: number;
}

/**
 * R5, true answers: a reply to a client is the reply of a log entry with that command; a command
 * that a client was told is not applied never is; and the log holds no command that no client has
 * sent, nor more copies than were sent.
 *
 * Evidence: the log's entries with their replies, and what clients were told. Equal commands can't
 * be told apart in the log, so they are counted together. Reads are exempt, because clients retry
 * them freely (clients/read-index.ts checks them). A blocking pop that times out has taken nothing,
 * so it counts as not applied, and one of its attempts must have found nothing. A gateway's pop makes no
 * attempt while earlier clients wait, so its lists must only have been empty after some entry meanwhile.
 */
export class ReplyChecker extends CommandChecker {
  /** The counters of each command, by its interned number. */
  private readonly accounts: (Account | undefined)[] = [];
  /** The replies of entries that asked for the outcome of an earlier command of a session. */
  private readonly outcomes: string[] = [];
  /** The pops at gateways that haven't returned, and whose lists haven't been empty yet. */
  private readonly gatewayPops = new Set<SimOperation>();

  override sentToGateway(operation: SimOperation): void {
    if (findsNothing(operation.args, NIL)) this.gatewayPops.add(operation);
  }

  override applied(node: SimNode, entry: Entry): void {
    if (entry.index <= this.appliedIndex) return;
    super.applied(node, entry);
    const { interner, reference, world } = this.runHistory;
    for (const pop of this.gatewayPops) {
      if (pop.args.slice(1).some((key) => reference.collection(key) !== undefined)) continue;
      this.of(interner.internOperation(pop.args)).foundNothingAtMs = world.nowMs;
      this.gatewayPops.delete(pop);
    }
  }

  override invoked({ args }: SimOperation): void {
    const command = this.runHistory.interner.internOperation(args);
    if (!command.isRead) this.of(command).asked++;
  }

  protected override firstApplied(command: InternedCommand, index: number, node: SimNode): void {
    if (command.isRead) return;
    if (isQuestion(command)) {
      this.outcomes.push(this.runHistory.replies[index]!);
      return;
    }
    const account = this.of(command);
    if (findsNothing(command.words, this.runHistory.replies[index]!)) {
      account.foundNothingAtMs = this.runHistory.world.nowMs;
      return;
    }
    account.undelivered.push(this.runHistory.replies[index]!);
    // Clients and followers may send a command of a session again. Only the first copy has an effect.
    if (this.runHistory.commandRunsAgain) return;
    account.applied++;
    if (!isCovered(account)) reportExcess(account, `${node.name} applies entry ${index}`);
  }

  override returned(operation: SimOperation, outcome: Outcome): void {
    const { args, id } = operation;
    this.gatewayPops.delete(operation);
    const command = this.runHistory.interner.internOperation(args);
    if (command.isRead) return;
    const account = this.of(command);
    switch (outcome.kind) {
      case 'reply':
        if (findsNothing(args, respText(outcome.value))) checkTimeout(account, operation);
        else if (isAbandoned(account, respText(outcome.value))) account.denied++;
        else this.checkReply(account, loggedText(args, outcome.value), id);
        if (!isCovered(account)) reportExcess(account, `operation ${id} got the reply (nil)`);
        return;
      case 'refused':
        // The error may come from the state machine, or from the node before it appended an entry.
        deliver(account.undelivered, `-${outcome.text}`);
        return;
      case 'unavailable':
        account.denied++;
        if (!isCovered(account)) {
          reportExcess(account, `operation ${id} is reported as not applied (${outcome.reason})`);
        }
        return;
      default:
        return;
    }
  }

  private checkReply(account: Account, text: string, id: number): void {
    if (deliver(account.undelivered, text)) return;
    const { words, applied, undelivered } = account;
    if (words[0] === 'ONCE' && deliver(this.outcomes, text)) return;
    throw new Violation(
      'R5',
      `operation ${id}, ${words.join(' ')}, got the reply ${shownReply(text)}, but no entry with ` +
        `this command gave it (${applied} applied, replies not yet delivered: ` +
        `${undelivered.map(shownReply).join(', ')})`,
    );
  }

  private of({ number, words }: InternedCommand): Account {
    let account = this.accounts[number];
    if (account === undefined) {
      account = { words, asked: 0, denied: 0, applied: 0, undelivered: [], foundNothingAtMs: -1 };
      this.accounts[number] = account;
    }
    return account;
  }
}

function checkTimeout(account: Account, { id, invokedAtMs }: SimOperation): void {
  account.denied++;
  if (account.foundNothingAtMs >= invokedAtMs) return;
  const what = `operation ${id}, ${account.words.join(' ')}`;
  throw new Violation('R5', `${what}, timed out, but no attempt has found the lists empty`);
}

/** Whether a null reply to EXEC needs no log entry. After WATCH, EXEC also returns null if the
 *  transaction never reached the log, because the client has to begin again either way. */
function isAbandoned({ words, undelivered }: Account, text: string): boolean {
  const isGuarded = words[0] === 'TRANSACTION' && words[1] === 'IFREV';
  return isGuarded && text === NIL && !undelivered.includes(text);
}

/**
 * Whether this is `ONCE session sequence ACK sequence` without a command. A leader appends that before it
 * refuses a command of a session, to learn whether an earlier copy was applied.
 */
const isQuestion = ({ words }: InternedCommand): boolean =>
  words[0] === 'ONCE' && words.length === 5;

/** Whether the log has no more copies of a command than clients sent, minus those reported as not
 *  applied. */
function isCovered({ applied, asked, denied }: Account): boolean {
  return applied <= asked - denied;
}

function reportExcess({ words, applied, asked, denied }: Account, when: string): never {
  throw new Violation(
    'R5',
    `${when}: ${words.join(' ')} was sent ${asked} times, ${denied} of them reported as not ` +
      `applied, but it was applied ${applied} times`,
  );
}

function deliver(undelivered: string[], text: string): boolean {
  const at = undelivered.indexOf(text);
  if (at >= 0) undelivered.splice(at, 1);
  return at >= 0;
}
