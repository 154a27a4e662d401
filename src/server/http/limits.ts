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
  /** A request must arrive within this time. */
  requestMs: 5000,
  idleMs: 5000,
  /** How long connections with the login of a visitor are used for new requests. After a password has
   *  changed, the old one is valid for this time at most. */
  loginMs: 60_000,
  /** The timeout of a request to a node. */
  askMs: 500,
  /**
   * The timeout of such a request for the live page, which shows the other nodes meanwhile. With
   * TLS, the first reply of a distant node takes five round trips.
   */
  distantMs: 2500,
  /** Before the first answer, the page says nothing about a node for this time. */
  firstAnswerMs: 2000,
  /** How long it may take to check a password, which is slow on purpose. */
  passwordMs: 4000,
} as const;
