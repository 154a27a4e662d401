import { byteString } from '../../base/bytes/bytes.ts';
import { array, error, OK } from '../../base/replies/reply.ts';
import { isWord } from '../../protocol/commands/word-hash.ts';
import { subcommandUsage } from '../../protocol/errors.ts';
import type { ConnectionHandler } from '../caller/client.ts';

const notBusy = error('NOTBUSY No scripts in execution right now.');
const debugUsage = error('ERR Use SCRIPT DEBUG YES/SYNC/NO');
const noDebugger = error('ERR DKVS has no debugger for scripts');

const flushUsage = error('ERR FUNCTION FLUSH only supports SYNC|ASYNC option');

export const flushFunctions: ConnectionHandler = (_connection, _context, args) => {
  if (args.length > 3) return subcommandUsage(args);
  return args.length === 2 || isWord(args[2]!, 'async') || isWord(args[2]!, 'sync')
    ? OK
    : flushUsage;
};

export const listFunctions: ConnectionHandler = (_connection, _context, args) => {
  for (let i = 2; i < args.length; i++) {
    if (isWord(args[i]!, 'libraryname') && i + 1 < args.length) i++;
    else if (!isWord(args[i]!, 'withcode')) {
      return error(`ERR Unknown argument ${byteString(args[i]!)}`);
    }
  }
  return array([]);
};

export const kill: ConnectionHandler = () => notBusy;

export const debug: ConnectionHandler = (_connection, _context, args) => {
  const mode = args[2]!;
  if (isWord(mode, 'no')) return OK;
  return isWord(mode, 'yes') || isWord(mode, 'sync') ? noDebugger : debugUsage;
};
