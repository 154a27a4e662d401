import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createConnection } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Client, connect } from '../../../src/api/client.ts';
import { Supervisor } from '../../../src/cli/local/supervisor.ts';
import { encodeRequest } from '../../../src/protocol/resp/request-writer.ts';
import { parseMembers } from '../../../src/server/settings/member-addresses.ts';
import { readReplies } from '../../protocol/raw-replies.ts';
import { until } from '../../until.ts';
import { DKVS } from '../program.ts';
import { CLIENTS, cut, HOSTS, healAll, makeHosts, type Way, type WriteOutcome } from './hosts.ts';

// Run by cut-off.test.ts in separate namespaces. Cuts the leader off from its followers in
// different ways, and prints each after all clients were answered.

const PORT = 7001;

interface Roles {
  readonly leader: string;
  readonly first: string;
  readonly second: string;
}

const members = parseMembers([...HOSTS].map(([name, host]) => `${name}=${host}:${PORT}`).join());
const directory = mkdtempSync(join(tmpdir(), 'dkvs-cut-off-'));
const secretFile = join(directory, 'secret');
const supervisor = new Supervisor({
  members,
  directory,
  program: (name) => ['ip', 'netns', 'exec', name, ...DKVS],
  flags: () => ['--follower=proxy', `--peer-secret-file=${secretFile}`, '--insecure'],
});

interface Cut {
  readonly ways: (roles: Roles) => readonly Way[];
  readonly fate?: WriteOutcome;
  /** Whether the second follower is killed, too. */
  readonly kills?: boolean;
  /** Whether the others can't receive anything from the leader. */
  readonly isUnplugged?: boolean;
}

const toFollowers = ({ leader, first, second }: Roles): readonly Way[] => [
  [leader, first],
  [leader, second],
];
const back = (ways: readonly Way[]): readonly Way[] => ways.map(([from, to]) => [to, from]);
const both = (ways: readonly Way[]): readonly Way[] => [...ways, ...back(ways)];

const cuts: { readonly [name: string]: Cut } = {
  'both directions, packets lost': { ways: (roles) => both(toFollowers(roles)) },
  'both directions, packets refused': {
    ways: (roles) => both(toFollowers(roles)),
    fate: 'reject with tcp reset',
  },
  'leader to followers': { ways: toFollowers },
  'followers to leader': { ways: (roles) => back(toFollowers(roles)) },
  'one follower, which hears the other': { ways: ({ leader, first }) => both([[leader, first]]) },
  'both directions, and from its clients': {
    ways: (roles) => [...both(toFollowers(roles)), [CLIENTS, roles.leader]],
    isUnplugged: true,
  },
  'one follower, the other dead': {
    ways: ({ leader, first }) => both([[leader, first]]),
    kills: true,
  },
};

/** A connection that sends three commands at a time. */
class Asker {
  /** How often all three were answered. */
  answers = 0;
  isClosed = false;
  private readonly socket;

  /** @param greeting sent first; null for none */
  constructor(name: string, greeting: readonly string[] | null) {
    let replies = greeting === null ? 0 : -1;
    this.socket = createConnection(PORT, HOSTS.get(name)!);
    this.socket.on('error', () => {});
    this.socket.on('close', () => {
      this.isClosed = true;
    });
    this.socket.on(
      'data',
      readReplies(() => {
        if (++replies < 3) return;
        replies = 0;
        this.answers++;
        setTimeout(() => this.ask(), 10);
      }),
    );
    if (greeting !== null) this.socket.write(encodeRequest(greeting));
    this.ask();
  }

  close(): void {
    this.socket.destroy();
  }

  private ask(): void {
    if (this.isClosed) return;
    const commands = [
      ['SET', 'key', 'value'],
      ['GET', 'key'],
      ['INCR', 'count'],
    ];
    for (const command of commands) this.socket.write(encodeRequest(command));
  }
}

async function rolesNow(client: Client): Promise<Roles> {
  // Its outcome may be unknown just after a cut.
  const write = () => client.command(['SET', 'ready', 'yes']);
  await until(
    () =>
      write().then(
        () => true,
        () => false,
      ),
    () => 'a write',
  );
  const ask = async ({ host, name }: (typeof members)[number]) => {
    const bytes = await client.statusOf({ host, port: PORT }).catch(() => null);
    const leader = bytes === null ? null : JSON.parse(Buffer.from(bytes).toString()).leader;
    return { name, leader };
  };
  return await until(
    async () => {
      const [one, ...others] = await Promise.all(members.map(ask));
      const leader = one!.leader;
      if (leader === null || others.some((other) => other.leader !== leader)) return null;
      const [first, second] = [...HOSTS.keys()].filter((name) => name !== leader);
      return { leader, first: first!, second: second! };
    },
    () => 'one leader that all follow',
  );
}

/** Cuts, and waits until every client that can be answered has its answers, while the cut lasts. */
async function cutOff(name: string, client: Client): Promise<void> {
  const roles = await rolesNow(client);
  const { ways, fate = 'drop', kills = false, isUnplugged = false } = cuts[name]!;
  const askers = new Map<string, Asker>();
  for (const [role, host] of Object.entries(roles)) {
    if ((isUnplugged && role === 'leader') || (kills && role === 'second')) continue;
    askers.set(`${role}, redirected`, new Asker(host, ['CLIENT', 'CAPA', 'redirect']));
    askers.set(`${role}, forwarded`, new Asker(host, null));
  }
  const every = (answers: (asker: Asker) => number) => {
    const silent = () => {
      const left = [...askers].filter(([, asker]) => asker.answers < answers(asker));
      return left.map(([who]) => who);
    };
    return until(
      () => silent().length === 0,
      () => `answers, ${name}: ${silent().join('; ')}`,
    );
  };
  await every(() => 1);
  await cut(ways(roles), fate);
  if (kills) await supervisor.kill(roles.second);
  // What was sent before the cut may have been answered before it, too.
  const before = new Map([...askers.values()].map((asker) => [asker, asker.answers]));
  await every((asker) => before.get(asker)! + 3);
  // Without a majority, the library retries until the deadline that the user sets.
  if (!kills) await client.command(['SET', 'key', 'value']).catch(() => {});
  for (const asker of askers.values()) asker.close();
  healAll();
  await supervisor.startAll();
}

makeHosts();
writeFileSync(secretFile, randomBytes(32).toString('hex'), { mode: 0o600 });
const client = connect(members);
try {
  await supervisor.startAll();
  for (const name of Object.keys(cuts)) {
    await cutOff(name, client);
    console.log(name);
  }
} finally {
  client.close();
  await supervisor.killAll();
  rmSync(directory, { recursive: true, force: true });
}
