/** What a command does with a key, and what a key pattern allows. READ and WRITE are bits. */
export type KeyAccess = typeof METADATA | typeof READ | typeof WRITE | typeof READ_WRITE;
/** Reveals the key's existence, type, length or revision, for which any pattern is enough. */
export const METADATA = 0;
export const READ = 1;
/** As in Redis, a write that reveals only the key's existence doesn't need the right to read. */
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
  /** Any password is accepted, and `passwords` is empty. */
  readonly needsNoPassword: boolean;
  /** Slow salted hashes, as the node has made them. */
  readonly passwords: readonly string[];
  /** As "+get", "-config|set" and "+@read", in lower case. The first one is "+@all" or "-@all", and the
   *  last one that fits a command decides. */
  readonly commands: readonly string[];
  /** If one is "*" for reading and writing, it is the only one. */
  readonly keys: readonly KeyPattern[];
  /** If one is "*", it is the only one. */
  readonly channels: readonly string[];
}

/** What ACL SETUSER starts from. */
export const NEW_USER: User = {
  isOn: false,
  needsNoPassword: false,
  passwords: [],
  commands: ['-@all'],
  keys: [],
  channels: [],
};

/** In bytes. */
export const USER_NAME_MAX = 255;

/** The user of a connection that hasn't logged in. */
export const DEFAULT_NAME = 'default';

/** The user `default` of a new cluster: everybody may do everything. */
export const FIRST_DEFAULT: User = {
  isOn: true,
  needsNoPassword: true,
  passwords: [],
  commands: ['+@all'],
  keys: [{ pattern: '*', access: READ_WRITE }],
  channels: ['*'],
};
