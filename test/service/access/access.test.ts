import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { slow } from '../../amount.ts';
import { type Node, type SimClient, show, smallLimits, World } from '../../replica/world.ts';

const limits = { ...smallLimits, snapshotLogBytesMin: 128 * 1024, snapshotLogFactor: 0 };

/** A cluster with these users, each as the words after ACL SETUSER. */
function worldWith(seed: number, ...users: readonly string[]): { world: World; leader: Node } {
  const world = new World(seed, 3, limits);
  world.startAll();
  const leader = world.elect();
  world.upgraded();
  const admin = world.client(leader);
  for (const user of users) assert.equal(told(admin, `ACL SETUSER ${user}`), '+OK', user);
  return { world, leader };
}

const told = (client: SimClient, line: string): string => client.ask(...line.split(' '));

function loggedIn(world: World, node: Node, name: string): SimClient {
  const client = world.client(node);
  assert.equal(told(client, `AUTH ${name} pw`), '+OK');
  client.replies.length = 0;
  return client;
}

const WRONG = '-WRONGPASS invalid username-password pair or user is disabled.';

describe('AUTH', () => {
  test('accepts the password of a user, on any node', { skip: slow }, () => {
    const { world, leader } = worldWith(1, 'ann on >pw +@all');
    for (const node of world.nodes) {
      const client = world.client(node);
      assert.equal(told(client, 'AUTH ann wrong'), WRONG);
      assert.equal(told(client, 'AUTH nobody pw'), WRONG);
      assert.equal(told(client, 'ACL WHOAMI'), '$default');
      assert.equal(told(client, 'AUTH ann pw'), '+OK');
      assert.equal(told(client, 'ACL WHOAMI'), '$ann');
      assert.match(told(client, 'CLIENT INFO'), / user=ann /);
      assert.equal(told(client, 'RESET'), '+RESET');
      assert.equal(told(client, 'ACL WHOAMI'), '$default');
    }
    const client = world.client(leader);
    assert.match(told(client, 'HELLO 3 AUTH ann pw'), /^\{\$server=/);
    assert.equal(told(client, 'ACL WHOAMI'), '$ann');
    assert.equal(told(client, 'HELLO 3 AUTH ann no'), WRONG);
  });

  test("with a password that isn't the newest shows in CLIENT LIST and the log", {
    skip: slow,
  }, () => {
    const { world, leader } = worldWith(1, 'ann on >pw +@all', 'bob on >pw +@all');
    const admin = world.client(leader);
    const named = (name: string, login: string) => {
      const client = world.client(leader);
      assert.doesNotMatch(told(client, login), /^-/);
      told(client, `CLIENT SETNAME ${name}`);
      return client;
    };
    const listed = () => told(admin, 'CLIENT LIST TYPE OLD-PASSWORD').match(/(?<= name=)\w*/g);
    const logged = () => leader.logs.filter(({ event }) => event === 'old-password');
    const early = named('early', 'AUTH ann pw');
    named('other', 'AUTH bob pw');
    assert.equal(listed(), null);

    told(admin, 'ACL SETUSER ann >new');
    named('changed', 'HELLO 3 AUTH ann new');
    assert.deepEqual([listed(), logged()], [['early'], []]);
    named('late', 'HELLO 3 AUTH ann pw');
    assert.deepEqual(listed(), ['early', 'late']);
    assert.deepEqual(
      logged().map(({ fields }) => fields['user']),
      ['ann'],
    );

    told(early, 'AUTH ann new');
    told(admin, 'ACL SETUSER ann resetpass >new');
    assert.deepEqual(listed(), ['late']);
    assert.equal(told(admin, 'CLIENT KILL TYPE OLD-PASSWORD'), ':1');
  });

  test('is needed once `default` has a password', () => {
    const { world, leader } = worldWith(2, 'default >pw');
    const client = world.client(leader);
    assert.equal(told(client, 'GET k'), '-NOAUTH Authentication required.');
    assert.match(told(client, 'HELLO 3'), /^-NOAUTH HELLO must be called/);
    assert.match(told(client, 'NOSUCH'), /^-ERR unknown command/);
    assert.equal(told(client, 'AUTH pw'), '+OK');
    assert.equal(told(client, 'GET k'), '(nil)');
  });

  test('with wrong passwords delays only clients of the same host', () => {
    const { world, leader } = worldWith(3, 'ann on >pw +@all', 'bob on >pw +@all');
    const guesser = world.client(leader);
    for (let i = 0; i < 50; i++) guesser.send('AUTH', 'ann', `guess${i}`);
    world.run(1000);
    assert.ok(guesser.replies.length >= 2 && guesser.replies.length <= 5);
    const before = world.scheduler.nowMs;
    loggedIn(world, leader, 'bob');
    assert.ok(world.scheduler.nowMs - before < 100);
  });

  test('checks the password of many clients at once only once', { skip: slow }, () => {
    const { world, leader } = worldWith(13, 'ann on >pw +@all');
    const clients = Array.from({ length: 100 }, () => world.client(leader));
    const before = world.scheduler.nowMs;
    for (const client of clients) client.send('AUTH', 'ann', 'pw');
    assert.ok(world.until(() => clients.every(({ replies }) => replies.length === 1)));
    assert.ok(world.scheduler.nowMs - before < 100);
  });
});

describe('ACL SETUSER', () => {
  test('stores only hashes, and can remove a password', () => {
    const { world, leader } = worldWith(4, 'ann on >pw >other +@all');
    const admin = world.client(leader);
    const sha256OfPw = '30c952fab122c3f9759f02a6d95c3758b246b4fee239957b2d4fee46e26170c4';
    assert.doesNotMatch(told(admin, 'ACL LIST'), /other|30c952/);
    assert.equal(told(admin, `ACL SETUSER ann #${sha256OfPw}`), '+OK', 'the same password again');
    assert.equal(told(admin, 'ACL GETUSER ann').match(/\$fake/g)!.length, 2);
    assert.equal(told(admin, 'ACL SETUSER ann <pw'), '+OK');
    assert.equal(told(admin, 'AUTH ann pw'), WRONG);
    assert.equal(told(admin, 'AUTH ann other'), '+OK');
    const wrong = told(admin, 'ACL SETUSER ann <hunter2');
    assert.match(wrong, /^-ERR .*password you are trying to remove from the user does not exist$/);
    assert.doesNotMatch(wrong, /hunter2/);
  });

  test("doesn't report the newest password as old if it was stored with two salts", {
    skip: slow,
  }, () => {
    const { world, leader } = worldWith(5);
    const clients = [1, 2].map(() => world.client(leader));
    for (const client of clients) client.send('ACL', 'SETUSER', 'ann', 'on', '>pw');
    world.until(() => clients.every(({ replies }) => replies.length > 0));
    const admin = world.client(leader);
    assert.equal(told(admin, 'ACL GETUSER ann').match(/\$fake/g)!.length, 2);
    loggedIn(world, leader, 'ann');
    assert.doesNotMatch(told(admin, 'CLIENT LIST TYPE OLD-PASSWORD'), /user=ann/);
  });

  test('removes a password that concurrent commands have stored with two salts', {
    skip: slow,
  }, () => {
    const { world, leader } = worldWith(5);
    const admin = world.client(leader);
    for (const name of ['ann', 'bob', 'cat', 'dan']) {
      const clients = [1, 2].map(() => world.client(leader));
      for (const client of clients) client.send('ACL', 'SETUSER', name, 'on', '>pw');
      world.until(() => clients.every(({ replies }) => replies.length > 0));
      assert.equal(told(admin, `ACL GETUSER ${name}`).match(/\$fake/g)!.length, 2);
    }
    assert.equal(told(admin, 'ACL SETUSER ann <pw >new'), '+OK');
    const both = '5 ACL SETUSER bob <pw >new 5 ACL SETUSER cat >new <pw 2 INCR n';
    assert.equal(told(admin, `TRANSACTION ${both}`), '[+OK +OK :1]');
    for (const line of ['MULTI', 'ACL SETUSER dan <pw >new']) told(admin, line);
    assert.equal(told(admin, 'EXEC'), '[+OK]');
    for (const name of ['ann', 'bob', 'cat', 'dan']) {
      const replies = ['pw', 'new'].map((word) =>
        told(world.client(leader), `AUTH ${name} ${word}`),
      );
      assert.deepEqual(replies, [WRONG, '+OK'], name);
    }
  });

  test('can set passwords in a transaction and with ONCE', () => {
    const { world, leader } = worldWith(20);
    const admin = world.client(leader);
    told(admin, 'MULTI');
    assert.equal(told(admin, 'ACL SETUSER ann on >pw'), '+QUEUED');
    assert.equal(told(admin, 'ACL SETUSER bob on >pw'), '+QUEUED');
    assert.equal(told(admin, 'EXEC'), '[+OK +OK]');
    const several = '3 SET acl setuser 6 ACL SETUSER cat on >pw >other 3 APPEND acl >x';
    assert.equal(told(admin, `TRANSACTION ${several}`), '[+OK +OK :9]');
    assert.equal(told(admin, 'GET acl'), '$setuser>x');
    const session = told(admin, 'ONCE OPEN').slice(1);
    for (let i = 0; i < 2; i++) {
      assert.equal(told(admin, `ONCE ${session} 1 ACL SETUSER dan on >pw`), '+OK');
    }
    for (const name of ['ann', 'bob', 'cat', 'dan']) loggedIn(world, leader, name);
    assert.match(told(admin, 'ACL GETUSER dan'), /passwords \[\$fake\S+\]/, 'applied once');
    told(admin, 'MULTI');
    assert.match(told(admin, 'ACL SETUSER ann <no'), /trying to remove/);
    assert.match(told(admin, 'EXEC'), /^-EXECABORT/);
  });

  test('is redirected before it hashes anything', () => {
    const { world } = worldWith(5);
    const client = world.client(world.followers[0]!);
    told(client, 'CLIENT CAPA redirect');
    assert.match(told(client, 'ACL SETUSER ann >pw'), /^-REDIRECT /);
  });
});

test('ACL GENPASS returns a password, and ACL DRYRUN what a user may do', () => {
  const { world, leader } = worldWith(22, 'ann on >pw ~a:* +get +once');
  const admin = world.client(leader);
  assert.match(told(admin, 'ACL GENPASS'), /^\$[0-9a-f]{64}$/);
  assert.match(told(admin, 'ACL GENPASS 5'), /^\$[0-9a-f]{2}$/);
  for (const bits of ['0', '4097', 'x']) assert.match(told(admin, `ACL GENPASS ${bits}`), /^-ERR/);
  assert.equal(told(admin, 'ACL DRYRUN ann GET a:1'), '+OK');
  assert.match(told(admin, 'ACL DRYRUN ann GET z'), /^\$No permissions to access a key$/);
  assert.match(told(admin, 'ACL DRYRUN ann SET a:1 v'), /^\$User ann has no permissions to run/);
  assert.match(told(admin, 'ACL DRYRUN bob GET a:1'), /^-ERR .*not found/);
  assert.match(told(admin, 'ACL DRYRUN ann NOSUCH x'), /^-ERR .*not found/);
});

describe('The permissions of a user', () => {
  const ANN = 'ann on >pw ~a:* &news +@all -del';

  test('hold for every entrance', () => {
    const { world, leader } = worldWith(7, ANN);
    const ann = loggedIn(world, leader, 'ann');
    assert.equal(told(ann, 'SET a:1 v'), '+OK');
    const refused = [
      ...['GET z', 'DEL a:1', 'ONCE OPEN', 'TRANSACTION 2 GET z', 'FLUSHALL', 'BACKUP BEGIN'],
      ...['SUBSCRIBE other', 'PSUBSCRIBE *', 'PUBLISH other x', 'WATCH z', 'RANDOMKEY'],
    ].filter((line) => line !== 'ONCE OPEN');
    for (const line of refused) assert.match(told(ann, line), /^-NOPERM /, line);
    const session = told(ann, 'ONCE OPEN').slice(1);
    assert.match(told(ann, `ONCE ${session} 1 SET z v`), /^-NOPERM /);
    assert.equal(told(ann, `ONCE ${session} 1 SET a:2 v`), '+OK');
    assert.match(ann.ask('EVAL', "return redis.call('get','z')", '0'), /^-NOPERM /);
    for (const [line, reply] of [
      ['MULTI', /OK/],
      ['SET a:1 w', /QUEUED/],
      ['SET z w', /^-NOPERM /],
      ['EXEC', /^-EXECABORT /],
      ['GET a:1', /^\$v$/],
    ] as const) {
      assert.match(told(ann, line), reply, line);
    }
  });

  test('apply to open connections as soon as they change', () => {
    const { world, leader } = worldWith(8, ANN);
    const admin = world.client(leader);
    const [ann, subscriber] = [loggedIn(world, leader, 'ann'), loggedIn(world, leader, 'ann')];
    told(subscriber, 'SUBSCRIBE news');
    told(ann, 'MULTI');
    told(ann, 'SET a:1 v');
    told(admin, 'ACL SETUSER ann -set resetchannels');
    assert.match(told(ann, 'EXEC'), /^-EXECABORT .*no permissions to run the 'set' command/);
    assert.ok(world.until(() => subscriber.closed));
    told(admin, 'ACL SETUSER ann off');
    assert.equal(told(ann, 'GET a:1'), '(closed)');
    told(admin, 'ACL SETUSER ann on');
    const again = loggedIn(world, leader, 'ann');
    told(admin, 'ACL DELUSER ann');
    assert.equal(told(again, 'GET a:1'), '(closed)');
  });

  test('end with `off`, also for connections that are silent until the user is on again', () => {
    const { world, leader } = worldWith(24, ANN, 'bob on >pw +@all');
    const follower = world.followers[0]!;
    const [idle, far, popper, reader, own] = [leader, follower, leader, follower, leader].map(
      (node) => loggedIn(world, node, 'ann'),
    );
    const bob = loggedIn(world, leader, 'bob');
    popper!.send('BLPOP', 'a:list', '0');
    reader!.send(...'CHANGES a: FROM NOW BLOCK 0'.split(' '));
    world.run(100);
    const admin = world.client(leader);
    assert.equal(told(own!, 'ACL SETUSER ann off'), '+OK');
    told(admin, 'ACL SETUSER ann on resetpass >new');
    told(admin, 'RPUSH a:list x');
    assert.ok(world.until(() => [idle, far, popper, reader, own].every((each) => each!.closed)));
    assert.deepEqual([...popper!.replies, ...reader!.replies], []);
    assert.equal(told(admin, 'LLEN a:list'), ':1');
    assert.equal(told(bob, 'PING'), '+PONG');
  });

  test('end with an `off` that the same transaction takes back', () => {
    const { world, leader } = worldWith(28, ANN);
    const clients = [leader, world.followers[0]!].map((node) => loggedIn(world, node, 'ann'));
    const admin = world.client(leader);
    told(admin, 'TRANSACTION 4 ACL SETUSER ann off 4 ACL SETUSER ann on');
    assert.ok(world.until(() => clients.every(({ closed }) => closed)));
    const again = loggedIn(world, leader, 'ann');
    told(admin, 'ACL SETUSER ann -set');
    assert.equal(told(again, 'GET a:1'), '(nil)');
  });

  test('end with an `off` that a node has skipped by installing a snapshot', { skip: slow }, () => {
    const { world, leader } = worldWith(25, ANN, 'bob on >pw +@all');
    const follower = world.followers[0]!;
    const admin = world.client(leader);
    const [ann, bob] = [loggedIn(world, follower, 'ann'), loggedIn(world, follower, 'bob')];
    told(admin, 'ACL SETUSER bob -del');
    world.run(100);
    const others = world.nodes.filter((node) => node !== follower);
    for (const { member } of others) world.network.cut(follower.member.host, member.host);
    told(admin, 'ACL SETUSER ann off');
    told(admin, 'ACL SETUSER ann on resetpass >new');
    for (let i = 0; i < 200; i++) admin.ask('SET', 'k', 'v'.repeat(8000));
    world.run(2000);
    for (let i = 0; i < 200; i++) admin.ask('SET', 'k', 'v'.repeat(8000));
    world.network.healAll();
    assert.ok(world.until(() => ann.closed, 20_000));
    assert.ok(follower.logs.some(({ event }) => event === 'snapshot-installed'));
    assert.equal(told(bob, 'PING'), '+PONG');
  });

  test('apply to a CHANGES that already waits', () => {
    const { world, leader } = worldWith(26, ANN);
    const readers = [leader, world.followers[0]!].map((node) => loggedIn(world, node, 'ann'));
    for (const reader of readers) reader.send(...'CHANGES a: FROM NOW BLOCK 0'.split(' '));
    world.run(100);
    told(world.client(leader), 'TRANSACTION 4 ACL SETUSER ann -changes 3 SET a:1 secret');
    assert.ok(world.until(() => readers.every(({ replies }) => replies.length === 1)));
    for (const { replies } of readers) assert.match(show(replies[0]!), /^-NOPERM .*'changes'/);
  });

  test('include what an earlier command of the same pipeline has granted', () => {
    const { world, leader } = worldWith(27, ANN);
    const ann = loggedIn(world, leader, 'ann');
    for (const line of ['ACL SETUSER ann ~b:*', 'SET b:1 v', 'SET c:1 v', 'GET b:1']) {
      ann.send(...line.split(' '));
    }
    assert.ok(world.until(() => ann.replies.length === 4));
    const refusal = '-NOPERM No permissions to access a key';
    assert.deepEqual(ann.replies.map(show), ['+OK', '+OK', refusal, '$v']);
  });

  test('are not those of the next user with the same name', () => {
    const { world, leader } = worldWith(23, ANN);
    const admin = world.client(leader);
    const ann = loggedIn(world, leader, 'ann');
    // Both changes are one entry, so no node sees a moment without a user of this name.
    told(admin, 'TRANSACTION 3 ACL DELUSER ann 7 ACL SETUSER ann on >pw ~* +@all');
    assert.equal(told(ann, 'GET b:1'), '(closed)');
    assert.equal(told(loggedIn(world, leader, 'ann'), 'GET b:1'), '(nil)');
  });

  test('hide the names of other keys', () => {
    const { world, leader } = worldWith(9, 'ann on >pw ~a:* &* +@all');
    const admin = world.client(leader);
    told(admin, 'CONFIG SET notify-keyspace-events KEA');
    const [ann, listener] = [loggedIn(world, leader, 'ann'), loggedIn(world, leader, 'ann')];
    told(listener, 'PSUBSCRIBE __key*');
    told(admin, 'SET z v');
    told(admin, 'SET a:1 v');
    assert.equal(told(ann, 'KEYS *'), '[$a:1]');
    assert.equal(told(ann, 'SCAN 0'), '[$0 [$a:1]]');
    assert.match(told(ann, 'CHANGES  FROM 0'), /^\[:3 \[\[:2 \$set \$a:1 \$v\]\]\]$/);
    world.run(100);
    assert.equal(listener.replies.length, 3, 'PSUBSCRIBE and two events of a:1');
  });

  test('include the replies of their sessions', { skip: slow }, () => {
    const { world, leader } = worldWith(21, ANN, 'bob on >pw ~b:* +@all');
    const [ann, bob] = [loggedIn(world, leader, 'ann'), loggedIn(world, leader, 'bob')];
    told(ann, 'SET a:1 secret');
    const session = told(ann, 'ONCE OPEN').slice(1);
    assert.equal(told(ann, `ONCE ${session} 1 GET a:1`), '$secret');
    for (const command of ['', ' GET b:1']) {
      assert.match(told(bob, `ONCE ${session} 1${command}`), /^-NOSESSION /);
    }
    assert.equal(told(ann, `ONCE ${session} 1`), '$secret');
  });

  test('survive a restart and a change of leader', () => {
    const { world, leader } = worldWith(10, ANN);
    world.kill(leader);
    const next = world.elect();
    const ann = loggedIn(world, next, 'ann');
    assert.match(told(ann, 'GET z'), /^-NOPERM /);
  });
});

describe('A follower that forwards', () => {
  const proxies = (seed: number, secret: Uint8Array | null): { world: World; leader: Node } => {
    const world = new World(seed, 3);
    world.follower = 'proxy';
    world.secret = secret;
    world.startAll();
    const leader = world.elect();
    world.upgraded();
    return { world, leader };
  };

  test('passes the user on, whose permissions the leader checks again', () => {
    const { world, leader } = proxies(11, new Uint8Array(32).fill(7));
    const admin = world.client(world.followers[0]!);
    assert.equal(told(admin, 'ACL SETUSER ann on >pw ~a:* +@all'), '+OK');
    const ann = loggedIn(world, leader, 'ann');
    told(admin, 'ACL SETUSER default >pw');
    const far = loggedIn(world, world.followers[0]!, 'ann');
    assert.equal(told(far, 'SET a:1 v'), '+OK');
    assert.equal(told(far, 'KEYS *'), '[$a:1]');
    assert.match(told(far, 'GET z'), /^-NOPERM /);
    for (const line of ['WATCH a:1', 'MULTI']) assert.equal(told(far, line), '+OK');
    told(far, 'SET a:1 w');
    assert.equal(told(far, 'EXEC'), '[+OK]');
    const session = told(far, 'ONCE OPEN').slice(1);
    assert.equal(told(far, `ONCE ${session} 1 APPEND a:1 x`), ':2');
    assert.equal(told(ann, 'GET a:1'), '$wx');
    assert.match(told(ann, 'AS default GET z'), /^-NOPERM only members/);
    assert.match(told(ann, 'FORWARD nonce proof'), /^-NOPERM only members/);
  });

  test('needs no permission for the commands that it sends in place of WATCH and EXEC', () => {
    const { world, leader } = proxies(13, new Uint8Array(32).fill(7));
    told(world.client(leader), 'ACL SETUSER ann on >pw ~a:* +watch +multi +exec +set');
    const far = loggedIn(world, world.followers[0]!, 'ann');
    for (const line of ['WATCH a:1', 'MULTI']) assert.equal(told(far, line), '+OK');
    told(far, 'SET a:1 w');
    assert.equal(told(far, 'EXEC'), '[+OK]');
    for (const line of ['KEYREV a:1', 'WATCH z']) assert.match(told(far, line), /^-NOPERM /);
  });

  test('redirects users if it has no secret to prove itself with', () => {
    const { world, leader } = proxies(12, null);
    assert.equal(told(world.client(leader), 'ACL SETUSER ann on >pw ~a:* +@all'), '+OK');
    world.run(100); // until the followers know the user
    const far = loggedIn(world, world.followers[0]!, 'ann');
    assert.match(told(far, 'SET a:1 v'), /^-MOVED /);
    assert.equal(told(world.client(world.followers[0]!), 'SET a:1 v'), '+OK', 'nobody logged in');
  });
});
