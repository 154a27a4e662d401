/** What a command does with a key, and what a key pattern allows. READ and WRITE are bits. */
export type KeyAccess = typeof METADATA | typeof READ | typeof WRITE | typeof READ_WRITE;
/** Access that reveals only a key's existence, type, length or revision. Any matching pattern allows
 *  it. */
export const METADATA = 0;
export const READ = 1;
/** As in Redis, a write that reveals only the key's existence doesn't need read permission. */
export const WRITE = 2;
export const READ_WRITE = 3;

export interface KeyPattern {
  readonly pattern: string;
  readonly access: KeyAccess;
}

/** A user as the rules describe it. All texts are byte strings. A change replaces the object. */
export interface User {
  /** Whether clients can log in. */
  readonly isOn: boolean;
  /** Whether any password is accepted. If so, `passwords` is empty. */
  readonly needsNoPassword: boolean;
  /** Salted password hashes, made by the node that received the passwords. */
  readonly passwords: readonly string[];
  /** Rules about commands, such as "+get", "-config|set" and "+@read", in lower case. The first one is
   *  "+@all" or "-@all", and the last one that matches a command decides. */
  readonly commands: readonly string[];
  /** The keys that the user may access. A pattern "*" for reading and writing replaces all others. */
  readonly keys: readonly KeyPattern[];
  /** The channels that the user may use. A pattern "*" replaces all others. */
  readonly channels: readonly string[];
}

export const canLogIn = ({ isOn, needsNoPassword, passwords }: User): boolean =>
  isOn && (needsNoPassword || passwords.length > 0);

/** A user without any permission, to which ACL SETUSER applies its rules. */
export const NEW_USER: User = {
  isOn: false,
  needsNoPassword: false,
  passwords: [],
  commands: ['-@all'],
  keys: [],
  channels: [],
};

/** The longest name of a user, in bytes. */
export const USER_NAME_MAX = 255;

/** The user of a connection that hasn't logged in. */
export const DEFAULT_NAME = 'default';

/** The administrator that a cluster gets with a password, unless it is told another name. */
export const ADMINISTRATOR = 'admin';
/** Its rules, besides the password. */
export const ADMINISTRATOR_RULES = ['on', 'allkeys', 'allchannels', 'allcommands'] as const;

/** The user `default` of a new cluster, which needs no password and may do everything. */
export const FIRST_DEFAULT: User = {
  isOn: true,
  needsNoPassword: true,
  passwords: [],
  commands: ['+@all'],
  keys: [{ pattern: '*', access: READ_WRITE }],
  channels: ['*'],
};
