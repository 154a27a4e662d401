import { byteString } from '../../base/bytes/bytes.ts';
import { wordsOf } from './quoting.ts';

/**
 * Whether a command may contain a password and must stay out of the history: AUTH, HELLO … AUTH,
 * MIGRATE … AUTH, ACL SETUSER, even inside another command, a URL with a login, and CONFIG SET of a
 * parameter that sounds like a secret. When in doubt, the answer is yes: typing a command again costs
 * less than a password in a file.
 */
export function mayHoldSecret(text: string): boolean {
  // A command with wrong quotes was never sent, but it can still contain the password.
  const words = (wordsOf(text)?.map((word) => byteString(word)) ?? text.split(/[\s"']+/))
    .filter((word) => word !== '')
    .map((word) => word.toLowerCase());
  if (words.some((word, i) => word === 'setuser' && words[i - 1] === 'acl')) return true;
  if (words.some((word) => /:\/\/([^/]*(:.*)?@|.*[?&]password=)/.test(word))) return true;
  const [name, ...rest] = words;
  switch (name) {
    case 'auth':
      return true;
    case 'hello':
    case 'migrate':
      return rest.some((word) => word === 'auth' || word === 'auth2');
    case 'config':
      return rest[0] === 'set' && rest.some((word) => /pass|auth|secret|token|user/.test(word));
    default:
      return false;
  }
}
