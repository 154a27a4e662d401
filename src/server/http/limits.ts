/** The limits of the HTTP server. Each protects the node that it runs in. */
export const httpLimits = {
  connectionsMax: 64,
  /** The most live pages that can be open at a time. */
  pagesMax: 32,
  /** The most different logins within `loginMs`. */
  loginsMax: 32,
  headerBytesMax: 8 * 1024,
  headersMax: 64,
  bodyBytesMax: 64 * 1024,
  /** A page that leaves this much of its subscriber's messages unread is disconnected. */
  unreadBytesMax: 1024 * 1024,
  /** A request must arrive within this time. */
  requestMs: 5000,
  idleMs: 5000,
  /** How long the connections with a visitor's login are reused for new requests. After a password has
   *  changed, the old one stays valid for at most this long. */
  loginMs: 60_000,
  /** The timeout of a request to a node. */
  askMs: 500,
  /** The timeout of the live page's requests to a node. It is long, because the page shows the other
   *  nodes meanwhile, and with TLS the first reply of a distant node takes five round trips. */
  distantMs: 2500,
  /** How long the live page waits for a node's first answer before it shows the node as silent. */
  firstAnswerMs: 2000,
  /** How long it may take to check a password, which is slow on purpose. */
  passwordMs: 4000,
} as const;
