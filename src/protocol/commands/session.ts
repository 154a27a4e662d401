import {
  defineConnectionCommands,
  helpAbout,
  LIST_MAX,
  WORDS_MAX,
} from './connection-definition.ts';

const session = { flags: ['fast'], group: 'connection' } as const;
const admin = ['admin'] as const;
const MEMORY_REMARK = 'The fields about file descriptors and the memory of clients are always 0.';

/** Commands about this connection and the other connections of the node. */
export const sessionCommands = defineConnectionCommands([
  {
    ...session,
    name: 'ping',
    examples: ['ping', 'ping --connect 127.0.0.1:7002'],
    argumentsMax: 2,
    summary: 'Returns PONG, or the message.',
    syntax: 'PING [message]',
  },
  {
    ...session,
    name: 'echo',
    examples: ['echo hello'],
    summary: 'Returns the message.',
    syntax: 'ECHO message',
  },
  {
    ...session,
    name: 'quit',
    arity: -1,
    summary: 'Closes the connection after all earlier commands have been answered.',
    syntax: 'QUIT',
  },
  {
    ...session,
    name: 'hello',
    argumentsMax: WORDS_MAX,
    summary: 'Selects protocol version 2 or 3, and describes the server.',
    syntax: 'HELLO [protover [AUTH username password] [SETNAME clientname]]',
    remark: 'In a transaction, the new version applies to the whole reply of EXEC.',
    inOrder: true,
  },
  {
    ...session,
    name: 'auth',
    inOrder: true,
    summary: 'Logs in as a user.',
    syntax: 'AUTH [username] password',
  },
  {
    ...session,
    name: 'reset',
    summary: 'Resets the connection to its initial state.',
    syntax: 'RESET',
    inOrder: true,
  },
  {
    ...session,
    name: 'select',
    summary: 'Selects the database for the following commands, from 0 to 15.',
    syntax: 'SELECT index',
    remark: 'An upgraded cluster has only database 0 until CONFIG SET databases 16.',
  },
  {
    ...session,
    name: 'indb',
    isRead: false,
    summary: 'Runs one command in another database.',
    syntax: 'INDB index command [arg ...]',
    remark:
      'Followers that forward commands send it. Returns the reply of the command. A blocking ' +
      'command does not wait. With `?` after the index, the command runs as after a refused ' +
      'SELECT.',
  },
  {
    ...session,
    name: 'client|capa',
    inOrder: true,
    argumentsMax: WORDS_MAX,
    summary:
      'Declares what the client understands. With "redirect", it gets REDIRECT instead of MOVED.',
    syntax: 'CLIENT CAPA capability [capability ...]',
    remark:
      'Valkey has it too. [Errors](errors.md#clients-of-your-own) explains the capabilities ' +
      '`redirect`, `forward`, `results`, `details` and `busy`. Returns `OK`, also for a capability ' +
      "that the node doesn't know.",
  },
  {
    ...session,
    name: 'client|getname',
    flags: [],
    summary: 'Returns the name of the connection.',
    syntax: 'CLIENT GETNAME',
  },
  {
    ...session,
    ...helpAbout('client'),
    flags: [],
  },
  {
    ...session,
    name: 'client|id',
    flags: [],
    summary: 'Returns the id of the connection, unique until the node restarts.',
    syntax: 'CLIENT ID',
  },
  {
    ...session,
    name: 'client|info',
    flags: [],
    summary: 'Describes this connection.',
    syntax: 'CLIENT INFO',
    remark: MEMORY_REMARK,
  },
  {
    ...session,
    name: 'client|kill',
    complexity: 'O(N) where N is the number of client connections',
    arity: -3,
    argumentsMax: WORDS_MAX,
    flags: admin,
    summary: 'Closes the connections that match all filters. Returns how many.',
    syntax:
      'CLIENT KILL <ip:port | [ID client-id] [TYPE <NORMAL | MASTER | REPLICA | PUBSUB | OLD-PASSWORD>] ' +
      '[USER username] [ADDR ip:port] [LADDR ip:port] [SKIPME <YES | NO>] [MAXAGE seconds]>',
  },
  {
    ...session,
    name: 'client|list',
    examples: ['client list', 'client list --connect 127.0.0.1:7002'],
    complexity: 'O(N) where N is the number of client connections',
    argumentsMax: LIST_MAX,
    flags: admin,
    summary: 'Describes the connections of this node, one per line.',
    syntax:
      'CLIENT LIST [TYPE <NORMAL | MASTER | REPLICA | PUBSUB | OLD-PASSWORD>] [ID client-id [client-id ...]]',
    remark: MEMORY_REMARK,
  },
  {
    ...session,
    name: 'client|no-evict',
    flags: admin,
    summary:
      'Accepted and shown by CLIENT LIST. It has no effect on which clients are disconnected when memory is full.',
    syntax: 'CLIENT NO-EVICT <ON | OFF>',
  },
  {
    ...session,
    name: 'client|no-touch',
    flags: [],
    summary: 'Accepted and shown by CLIENT LIST. DKVS has no access times.',
    syntax: 'CLIENT NO-TOUCH <ON | OFF>',
  },
  {
    ...session,
    name: 'client|reply',
    flags: [],
    summary: 'Turns replies on or off, or skips the reply to the next command.',
    syntax: 'CLIENT REPLY <ON | OFF | SKIP>',
    remark: 'Not allowed in a transaction.',
    inOrder: true,
  },
  {
    ...session,
    name: 'client|setinfo',
    flags: [],
    summary: "Sets the name and version of the client's library.",
    syntax: 'CLIENT SETINFO <LIB-NAME libname | LIB-VER libver>',
  },
  {
    ...session,
    name: 'client|setname',
    flags: [],
    summary: 'Sets the name of the connection.',
    syntax: 'CLIENT SETNAME connection-name',
  },
  {
    ...session,
    name: 'client|tracking',
    argumentsMax: WORDS_MAX,
    flags: [],
    summary: 'Accepted with OPTIN, so that caching clients can connect. DKVS tracks no keys.',
    syntax: 'CLIENT TRACKING <ON OPTIN [NOLOOP] | OFF>',
    remark:
      'ON needs OPTIN. `CLIENT CACHING YES`, which asks for a key to be tracked, is an error, and so ' +
      'is the command after it.',
  },
  {
    ...session,
    name: 'client|unblock',
    argumentsMax: 4,
    flags: admin,
    summary: 'Ends the wait of another client of this node. Returns 1 if it was waiting, else 0.',
    syntax: 'CLIENT UNBLOCK client-id [TIMEOUT | ERROR]',
  },
]);
