import { bytesEqual } from '../../base/bytes/bytes.ts';
import { errorCode, NOT_APPLIED_CODES } from '../../protocol/errors.ts';
import { encodeRequest } from '../../protocol/resp/request-writer.ts';
import type { Login } from '../transport.ts';

/** The user of connections without a login. As in Redis, a password alone is that of this user. */
export const DEFAULT_USER = 'default';

/** A login that doesn't show its password when a program prints it, or an object that holds it. */
export class SecretLogin<Password extends Login['password']> implements Login {
  readonly user: string;
  readonly #likelySlip: string;
  readonly #password: Password;
  readonly #otherwise: Login | null;

  constructor(user: string, password: Password, otherwise: Login | null = null, likelySlip = '') {
    this.user = user;
    this.#likelySlip = likelySlip;
    this.#password = password;
    this.#otherwise = otherwise;
  }

  get otherwise(): Login | null {
    return this.#otherwise;
  }

  get likelySlip(): string {
    return this.#likelySlip;
  }

  get password(): Password {
    return this.#password;
  }

  /** Hides the password from `util.inspect`, even with the options `getters` and `showHidden`. */
  [Symbol.for('nodejs.util.inspect.custom')](): object {
    return { user: this.user };
  }
}

/**
 * The password in the text that a file, the environment or a browser gives. One line end after it and a
 * byte order mark before it don't count, because editors and shells add them. Every other byte does, even
 * a space.
 */
export function passwordIn(given: Uint8Array): Uint8Array {
  const from = given[0] === 0xef && given[1] === 0xbb && given[2] === 0xbf ? 3 : 0;
  let to = given.length;
  if (to > from && given[to - 1] === 0x0a) to -= to - 1 > from && given[to - 2] === 0x0d ? 2 : 1;
  return given.slice(from, to);
}

/** A login with a password from outside. The cluster may have stored it with its line end, so that is
 *  tried, too. */
export function givenLogin(
  user: string,
  given: Uint8Array,
  likelySlip = '',
): SecretLogin<Uint8Array> {
  const password = passwordIn(given);
  const asGiven = new SecretLogin(user, given, null, likelySlip);
  return bytesEqual(password, given)
    ? asGiven
    : new SecretLogin(user, password, asGiven, likelySlip);
}

/** A node's refusal of a login, followed by the likely cause if the password is wrong. */
export const explainedRefusal = (text: string, login: Login | null): string =>
  errorCode(text) === 'WRONGPASS' && login?.likelySlip ? `${text} ${login.likelySlip}` : text;

/** The first command of a connection. */
export const loginRequest = ({ user, password }: Login): Uint8Array =>
  encodeRequest(['AUTH', user, password]);

/** Whether another node, or the same one later, may accept the login. */
export const isPassingRefusal = (text: string): boolean => NOT_APPLIED_CODES.has(errorCode(text));
