import { present } from '../../base/assert.ts';
import { byteString, concatBytes, EMPTY_BYTES } from '../../base/bytes/bytes.ts';
import { DEFAULT_NAME } from '../../kv/access/user.ts';
import { isWord } from '../../protocol/commands/word-hash.ts';
import { type ConnectionState, formatState } from '../../protocol/gateway.ts';
import { encodeRequest } from '../../protocol/resp/request-writer.ts';
import { type Command, resultsOf } from '../commands/command.ts';
import { OBJECT_BYTES } from '../constants.ts';
import { QueuedMessages } from './queued-messages.ts';

const NEW_STATE: ConnectionState = {
  isLoggedIn: false,
  protocol: 2,
  transaction: 'none',
  isWatching: false,
  profile: '',
};

/** Has the effect of a rejected MULTI: the node rejects all commands up to EXEC or DISCARD. */
const REJECT_MULTI = encodeRequest(['GATEWAY', 'REJECT', 'MULTI', 'ERR no node was reachable']);

/** All that a new link needs to continue a client's connection. */
export class Setup {
  /** As a node has last reported it. */
  state: ConnectionState = NEW_STATE;
  user: string = DEFAULT_NAME;
  /** The AUTH command; empty without a login. */
  login: Uint8Array = EMPTY_BYTES;
  /** The client's CLIENT CAPA. Only a relayed link gets it. */
  capabilities: Uint8Array = EMPTY_BYTES;
  /** MULTI and the commands after it, while the transaction is open. */
  queue: Uint8Array[] = [];
  queuedCommands = 0;
  queuedResults = 0;
  /** Whether EXEC will change the state, as with a queued SELECT. */
  hasQueuedSetup = false;
  heldBytes = 0;
  /** How many transactions the client has begun. */
  transactions = 0;
  readonly messages: QueuedMessages = new QueuedMessages();

  /** Whether the client is between WATCH or MULTI and EXEC. */
  get isInTransaction(): boolean {
    return this.state.isWatching || this.state.transaction !== 'none';
  }

  /** The commands that set up a new link, apart from the queue. */
  get commands(): readonly Uint8Array[] {
    if (this.state === NEW_STATE) return [];
    const resume = encodeRequest(['GATEWAY', 'RESUME', formatState(this.state)]);
    return this.login.length === 0 ? [resume] : [this.login, resume];
  }

  /** Records the state after these commands. */
  update(state: ConnectionState, commands: readonly Command[] = []): void {
    const wasInTransaction = this.isInTransaction;
    this.state = state;
    if (!wasInTransaction && this.isInTransaction) this.transactions++;
    if (state.transaction !== 'open') {
      this.queue = [];
      this.queuedCommands = 0;
      this.queuedResults = 0;
      this.hasQueuedSetup = false;
      this.heldBytes = 0;
    } else if (commands.length > 0) {
      const bytes = concatBytes(commands.map((command) => command.bytes));
      this.queue.push(bytes);
      this.queuedCommands += commands.length;
      this.queuedResults += resultsOf(commands);
      this.hasQueuedSetup ||= commands.some(({ kind }) => kind === 'setup' || kind === 'select');
      this.heldBytes += bytes.length + OBJECT_BYTES;
    }
  }

  /** Records a command after which no node has reported the state. A later EXEC then runs nothing that
   *  depends on the command. */
  missed({ kind, name }: Command): void {
    const { state } = this;
    if (kind === 'exec' || name === 'discard')
      this.update({
        ...state,
        transaction: 'none',
        isWatching: state.isWatching && state.transaction === 'none',
      });
    else if (kind === 'multi' && state.transaction === 'none') {
      this.update({ ...state, transaction: 'open' });
      this.queue = [REJECT_MULTI];
      this.queuedCommands = 1;
    } else if (state.transaction !== 'none') {
      if (this.queue[0] !== REJECT_MULTI) this.update({ ...state, transaction: 'aborted' });
    } else if (name === 'watch') this.update({ ...state, isWatching: true });
  }

  /** Records an AUTH or HELLO that a node has accepted. */
  loggedIn({ args, name }: Command): void {
    const word = (at: number) => present(args.at(at), 'a word of an accepted login');
    if (name === 'auth') this.logIn(args.length === 2 ? null : word(1), word(-1));
    for (let at = 2; name === 'hello' && at < args.length; at += 2) {
      if (isWord(word(at), 'auth')) this.logIn(word(++at), word(at + 1));
    }
  }

  private logIn(user: Uint8Array | null, password: Uint8Array): void {
    this.user = user === null ? DEFAULT_NAME : byteString(user);
    this.login = encodeRequest(['AUTH', user ?? DEFAULT_NAME, password]);
  }

  /** Forgets what RESET ends, apart from the state. */
  reset(): void {
    this.user = DEFAULT_NAME;
    this.login = EMPTY_BYTES;
    this.capabilities = EMPTY_BYTES;
  }
}
