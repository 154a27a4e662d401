const PASSWORD =
  "to require a password, give the nodes a --peer-secret-file, and run this once for the whole cluster: dkvs acl setuser default on resetpass '>PASSWORD' allkeys allchannels allcommands";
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
