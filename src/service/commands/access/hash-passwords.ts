import { byteString, bytesOf } from '../../../base/bytes/bytes.ts';
import { sha256 } from '../../../base/bytes/sha256.ts';
import { FEATURE_LEVEL } from '../../../base/log/feature-level.ts';
import { loopStep } from '../../../base/long-loops.ts';
import { type ErrorReply, error } from '../../../base/replies/reply.ts';
import { holdsPassword } from '../../../kv/access/rules.ts';
import { ruleError } from '../../../kv/access/users.ts';
import { guardsIn } from '../../../kv/commands/guards.ts';
import { isWord } from '../../../kv/commands/keywords.ts';
import type { Passwords } from '../../../platform/passwords.ts';
import type { CommandSpec } from '../../../protocol/commands/command-table.ts';
import { saltsOf } from '../../access/logins.ts';
import type { Services } from '../../caller/client.ts';

const PASSWORDS_MAX = 16;
const tooMany = error(`ERR too many passwords in one command; the limit is ${PASSWORDS_MAX}`);
const notAHash =
  'The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters';
const noSuchPassword = 'The password you are trying to remove from the user does not exist';

/** Where the rules of an ACL SETUSER are among the arguments of a request. */
interface ArgumentRange {
  readonly from: number;
  readonly to: number;
  /** In a TRANSACTION, the place of the command's number of words. */
  readonly countAt?: number;
}

const MAY_SET_USERS: ReadonlySet<string> = new Set([
  'acl|setuser',
  'explain',
  'indb',
  'once',
  'transaction',
]);

const rulesAt = (args: readonly Uint8Array[], { from, to }: ArgumentRange): readonly string[] =>
  args.slice(from, to).map((arg) => byteString(arg));

const rulesIn = (args: readonly Uint8Array[]): readonly string[] =>
  placesIn(args, 0, args.length).flatMap((place) => rulesAt(args, place));

const secretsIn = (args: readonly Uint8Array[]): readonly string[] =>
  rulesIn(args).filter(holdsPassword);

/** Whether a request may have an ACL SETUSER, also after INDB, ONCE or EXPLAIN, or in a TRANSACTION. */
export const maySetUsers = ({ name }: CommandSpec, args: readonly Uint8Array[]): boolean =>
  MAY_SET_USERS.has(name) && args.some((arg) => isWord(arg, 'setuser'));

export const hasPasswords = (args: readonly Uint8Array[]): boolean => secretsIn(args).length > 0;

/**
 * Replaces the passwords in a request by their hashes, because they must not get into the log.
 * @param done gets the new request, later
 * @returns why that can't be done; null: `done` will be called
 */
export function hashPasswords(
  { machine, passwords }: Services<'passwords'>,
  args: readonly Uint8Array[],
  done: (args: readonly Uint8Array[] | ErrorReply) => void,
): ErrorReply | null {
  const secrets = secretsIn(args);
  if (secrets.length > PASSWORDS_MAX) return tooMany;
  const wrong = secrets.find((rule) => /^[#!]/.test(rule) && !/^.[0-9a-f]{64}$/.test(rule));
  if (wrong !== undefined) return ruleError(wrong, notAHash);
  let words: Uint8Array[] = args.map((arg) => arg.slice()); // the input buffer will be reused
  const places = placesIn(words, 0, words.length);
  /** How many words the hashes have added so far. */
  let added = 0;
  const next = (at: number) => {
    const place = places[at] && shifted(places[at], added);
    if (place === undefined) {
      done(words);
      return;
    }
    const user = machine.users.find(byteString(words[place.from - 1]!))?.permissions.user;
    hashRules(passwords, user?.passwords ?? [], rulesAt(words, place), (hashed) => {
      if ('kind' in hashed) {
        done(hashed);
        return;
      }
      const { countAt, from, to } = place;
      const more = hashed.length - Math.max(0, to - from);
      if (more > 0) {
        words = [...words.slice(0, to), ...Array<Uint8Array>(more), ...words.slice(to)];
        if (countAt !== undefined) words[countAt] = bytesOf(String(to + more - countAt - 1));
        added += more;
      }
      for (const [i, rule] of hashed.entries()) words[from + i] = bytesOf(rule);
      next(at + 1);
    });
  };
  next(0);
  return null;
}

const shifted = ({ countAt, from, to }: ArgumentRange, by: number): ArgumentRange => ({
  from: from + by,
  to: to + by,
  ...(countAt === undefined ? {} : { countAt: countAt + by }),
});

function placesIn(args: readonly Uint8Array[], from: number, to: number): readonly ArgumentRange[] {
  const is = (at: number, word: string) => at < to && isWord(args[at]!, word);
  if (is(from, 'acl')) return is(from + 1, 'setuser') ? [{ from: from + 3, to }] : [];
  if (is(from, 'indb')) return placesIn(args, from + 2, to);
  if (is(from, 'explain')) return placesIn(args, from + 1, to);
  if (is(from, 'once')) return placesIn(args, is(from + 3, 'ack') ? from + 5 : from + 3, to);
  if (!is(from, 'transaction')) return [];
  const places: ArgumentRange[] = [];
  let at = guardsIn(args, FEATURE_LEVEL, from + 1, to).end;
  while (at < to) {
    loopStep();
    const count = Number(byteString(args[at]!));
    if (!Number.isSafeInteger(count) || count < 1) break; // the parser refuses it
    for (const place of placesIn(args, at + 1, Math.min(at + 1 + count, to)))
      places.push(at + 1 + count <= to ? { countAt: at, ...place } : place);
    at += 1 + count;
  }
  return places;
}

/**
 * Hashes the passwords in the rules of one user.
 * @param stored the user's hashes. New ones get the same salt, so equal passwords stay equal. Concurrent
 *   commands can still store a password with several salts, so its removal may become several rules.
 */
function hashRules(
  passwords: Passwords,
  stored: readonly string[],
  rules: readonly string[],
  done: (rules: readonly string[] | ErrorReply) => void,
): void {
  const hashed: string[] = [];
  let salts = saltsOf(stored);
  let taken = 0;
  const next = () => {
    const rule = rules[taken++];
    if (rule === undefined) {
      done(hashed);
      return;
    }
    if (!holdsPassword(rule)) {
      hashed.push(rule);
      next();
      return;
    }
    const isPlain = rule[0] === '>' || rule[0] === '<';
    const secret = isPlain ? sha256(bytesOf(rule.slice(1))) : bytesOfHex(rule.slice(1));
    if (rule[0] === '>' || rule[0] === '#') {
      passwords.hash(secret, salts[0] ?? null, (hash) => {
        if (salts.length === 0) salts = [hash];
        hashed.push(`#${hash}`);
        next();
      });
      return;
    }
    const given = new Set([...stored, ...hashed.map((other) => other.slice(1))]);
    const { length } = hashed;
    const look = (at: number) => {
      if (at >= salts.length) {
        if (hashed.length > length) next();
        else done(ruleError(rule, noSuchPassword));
        return;
      }
      passwords.hash(secret, salts[at]!, (hash) => {
        if (given.has(hash)) hashed.push(`!${hash}`);
        look(at + 1);
      });
    };
    look(0);
  };
  next();
}

const bytesOfHex = (text: string): Uint8Array =>
  Uint8Array.from({ length: text.length / 2 }, (_, i) =>
    Number.parseInt(text.slice(2 * i, 2 * i + 2), 16),
  );
