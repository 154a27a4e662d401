/** The version of DKVS. A test compares it with package.json. */
export const VERSION = '0.8.0';

/** The version of Redis whose commands and replies DKVS follows. Clients use it to decide which
 *  commands they can send. */
export const REDIS_VERSION = '8.4.0';
