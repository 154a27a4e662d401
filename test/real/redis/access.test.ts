import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import type { SimClient } from '../../replica/world.ts';
import { missingTool } from '../../tools.ts';
import type { RawLink } from '../raw-link.ts';
import { ENTRANCES, type Entrance } from './entrances.ts';
import { ReferenceServer } from './reference-server.ts';

const skip = missingTool('redis-server');

/** One connection sends them in this order. */
const lines = `
ACL WHOAMI
ACL USERS
ACL CAT
ACL CAT nosuch
ACL FOO
ACL SETUSER
ACL GETUSER nobody
ACL DELUSER default
ACL DELUSER nobody
ACL SETUSER ann on >pw ~a:* %R~r:* &news +@all -del
ACL DRYRUN ann GET a:1
ACL DRYRUN ann AUTH x
ACL DRYRUN ann GET
ACL DRYRUN ann
ACL DRYRUN ann NOSUCH x
ACL DRYRUN nobody GET a:1
ACL GENPASS 0
ACL GENPASS 4097
ACL GENPASS x
ACL GENPASS 1 2
ACL SETUSER ann bogus
ACL SETUSER ann +nosuch
ACL SETUSER ann -shutdown -bgsave +function|load clearselectors
ACL SETUSER ann ClearSelectors
ACL SETUSER ann +@nosuch
ACL SETUSER ann +config|nosuch
ACL SETUSER ann +
ACL SETUSER ann %X~a
ACL SETUSER ann allkeys ~x
ACL SETUSER ann allchannels &x
ACL SETUSER a\tb on
ACL USERS
AUTH
AUTH x
AUTH a b c
AUTH ann wrong
AUTH nobody pw
HELLO 2 AUTH ann wrong
AUTH ann pw
ACL WHOAMI
SET a:1 v
SET r:1 v
GET r:1
GET z
DEL a:1
SUBSCRIBE other
PUBLISH other x
PUBLISH news x
COPY r:1 a:2
COPY a:1 r:2
SET r:1 v GET
EXISTS r:1
MGET a:1 z
NOSUCH
GET
AUTH default any
ACL SETUSER default >secret
RESET
GET a:1
NOSUCH
GET
HELLO 2
AUTH wrong
AUTH secret
ACL DELUSER ann nobody
ACL SETUSER default nopass
`;

function compareReplies(entrance: Entrance): void {
  let server: ReferenceServer;
  let redis: RawLink;
  let dkvs: SimClient;
  before(async () => {
    server = await ReferenceServer.start();
    redis = await server.connect();
    dkvs = entrance.simulate(1).connect();
  });
  after(() => {
    redis.close();
    return server.close();
  });

  it('in replies and errors', async () => {
    for (const line of lines.trim().split('\n')) {
      const args = line.split(' ').map(bytesOf);
      const theirs = await redis.askText(args);
      dkvs.heard = '';
      dkvs.ask(...args);
      // This Redis serves no slot, but checks the permissions first.
      if (theirs.startsWith('-CLUSTERDOWN')) assert.doesNotMatch(dkvs.heard, /^-NOPERM/, line);
      else assert.equal(comparable(dkvs.heard), comparable(theirs), line);
    }
  });
}

for (const entrance of ENTRANCES) {
  const name = `redis-server and DKVS agree about users ${entrance.title}`;
  describe(name, { skip }, () => compareReplies(entrance));
}

/** Redis 8 has other texts for missing permissions than the server that is installed. */
const comparable = (reply: string): string => (reply.startsWith('-NOPERM') ? '-NOPERM' : reply);
