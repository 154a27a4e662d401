const PASSWORD =
  'to require a login, start the nodes with --admin-password-file and --peer-secret-file. For programs ' +
  "that send only a password, then run this once as admin: dkvs acl setuser default on resetpass '>PASSWORD' " +
  "allkeys allchannels +@all -@admin -@dangerous +info +keys '+client|list'";
const MEMBERS = 'members authenticate with a shared secret: start them with --peer-secret-file';

/** Redis's settings for logins, each with the way that works in DKVS. */
export const LOGIN_ADVICE: ReadonlyMap<string, string> = new Map([
  ['requirepass', PASSWORD],
  ['masterauth', MEMBERS],
  ['masteruser', MEMBERS],
  ['primaryauth', MEMBERS],
  ['primaryuser', MEMBERS],
  ['aclfile', 'the cluster stores its users: create them once with ACL SETUSER'],
]);
