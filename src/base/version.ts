/** The version of DKVS. Tests compare it with package.json and with the feature level. */
export const VERSION = '0.17.0';

/** The version of Redis whose commands and replies DKVS follows. Clients use it to decide which
 *  commands they can send. */
export const REDIS_VERSION = '8.4.0';
