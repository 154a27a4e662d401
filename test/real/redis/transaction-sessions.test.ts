import assert from 'node:assert/strict';
import { after, describe, it } from 'node:test';
import { DATABASES } from '../../../src/base/limits.ts';
import { itemsOf } from '../../protocol/raw-replies.ts';
import { firstSeed } from '../../seeds.ts';
import { missingTool } from '../../tools.ts';
import { Cluster } from '../cluster.ts';
import { RawLink } from '../raw-link.ts';
import { abortAtLimit } from './abort-at-limit.ts';
import { differences } from './differences.ts';
import { ENTRANCES, type Entrance } from './entrances.ts';
import { CommandGenerator, type Words } from './generated-commands.ts';
import { RedisServer } from './redis-server.ts';

const SESSIONS = 400;

/** Their replies may differ (replies.test.ts). */
const NOT_COMPARABLE =
  /^(?:randomkey|keys|scan|dbsize|getex|incrbyfloat|p?ttl|p?expiretime|flush.*|h.*)$/i;

interface Step {
  /** 0: the connection with the transaction; 1: another one. */
  readonly connection: 0 | 1;
  readonly requests: readonly Words[];
}

/** One client watches keys and runs a transaction, while another one may write. */
class SessionGenerator {
  private readonly commands: CommandGenerator;

  constructor(seed: number) {
    this.commands = new CommandGenerator(seed);
  }

  next(): readonly Step[] {
    const { random } = this.commands;
    const others = (): Step => ({ connection: 1, requests: this.some(random.below(3)) });
    const watch = ['WATCH', ...this.commands.some(3, () => this.commands.key())];
    const end = random.chance(0.85) ? 'EXEC' : this.commands.pick(['DISCARD', 'UNWATCH', 'MULTI']);
    const mistakes = [['GET'], ['NONSENSE'], ['WATCH']];
    const wrong = random.chance(0.1) ? [this.commands.pick(mistakes)] : [];
    return [
      { connection: 0, requests: random.chance(0.6) ? [watch] : [] },
      others(),
      { connection: 0, requests: random.chance(0.2) ? this.some(1) : [] },
      { connection: 0, requests: random.chance(0.1) ? [['UNWATCH']] : [] },
      { connection: 0, requests: [['MULTI'], ...this.some(random.below(5)), ...wrong] },
      others(),
      { connection: 0, requests: [[end], ['EXEC'], ['DISCARD']] },
    ];
  }

  private some(count: number): Words[] {
    const found: Words[] = [];
    while (found.length < count) {
      const words = this.commands.next();
      // An empty key is an error here.
      if (!NOT_COMPARABLE.test(words[0]!) && !words.includes('')) found.push(words);
    }
    return found;
  }
}

/** The replies in the reply of an EXEC; null if it ran nothing. */
const repliesIn = (reply: Buffer): Buffer[] | null =>
  reply[0] !== 0x2a || reply[1] === 0x2d ? null : itemsOf(reply);

/** Whether the replies are equal, or differ in a way that is permitted. */
function agree(words: Words, here: Buffer, there: Buffer): boolean {
  return here.equals(there) || differences.some(({ explains }) => explains(words, here, there));
}

/** Whether a request is a SET that can create a key, with an expiry time in the past. */
function expiresAtOnce([name = '', , , ...options]: Words): boolean {
  const isPast = (word: string, time = '') =>
    /^[EP]XAT$/i.test(word) && Number(time) * (/^E/i.test(word) ? 1000 : 1) < Date.now();
  return (
    /^set$/i.test(name) &&
    !options.some((word) => /^xx$/i.test(word)) &&
    options.some((word, i) => isPast(word, options[i + 1]))
  );
}

/** Whether a request is a BITFIELD in which every write has overflowed. */
function overflowsOnly([name = '', , ...steps]: Words, reply: Buffer): boolean {
  const writes = steps.filter((word) => /^(?:set|incrby)$/i.test(word)).length;
  const failures = String(reply).split('$-1\r\n').length - 1;
  return /^bitfield$/i.test(name) && writes > 0 && failures === writes;
}

const watchedKeys = (steps: readonly Step[]) => steps[0]!.requests.flatMap(([, ...keys]) => keys);

/** The lengths of the watched keys' values, as one text. */
async function watchedLengths(link: RawLink, steps: readonly Step[]): Promise<string> {
  const questions = watchedKeys(steps).map((key) => ['STRLEN', key]);
  return questions.length === 0 ? '' : (await link.ask(questions)).join('');
}

/** The keys that a session watches, and that don't exist yet. */
async function missingWatchedKeys(link: RawLink, steps: readonly Step[]): Promise<string[]> {
  const watched = watchedKeys(steps);
  if (watched.length === 0) return [];
  const found = await link.ask(watched.map((key) => ['EXISTS', key]));
  return watched.filter((_, i) => String(found[i]) === ':0\r\n');
}

function compareSessions(entrance: Entrance): void {
  const skip = missingTool('redis-server');

  it(`have equal replies in ${SESSIONS} generated sessions`, { skip }, async () => {
    const redis = await RedisServer.start({ databases: `${DATABASES}` });
    const cluster = await Cluster.start({
      ...entrance.options,
      size: 1,
      flags: () => ['--allow-flushall'],
    });
    await cluster.levelRaised();
    const links: RawLink[] = [];
    after(async () => {
      for (const link of links) link.close();
      await Promise.all([redis.stop(), cluster.close()]);
    });
    const node = async () => new RawLink(await entrance.endpointOf(cluster, 'n1', 'admin').dial());
    const ours = [await node(), await node()];
    const theirs = [await redis.connect(), await redis.connect()];
    links.push(...ours, ...theirs);
    const sessions = new SessionGenerator(firstSeed);
    const outcomes = new Set<string>();
    for (let session = 0; session < SESSIONS; session++) {
      const steps = sessions.next();
      let queued: Words[] = [];
      let haveOtherData = false;
      const missing = await missingWatchedKeys(theirs[1]!, steps);
      let mayConflictThere = false;
      let mayConflictHere = false;
      for (const { connection, requests } of steps) {
        if (requests.length === 0) continue;
        const mayGrow = requests.some(([name = '']) => /^bitfield$/i.test(name));
        const lengths = mayGrow ? await watchedLengths(theirs[1]!, steps) : '';
        const here = await ours[connection]!.ask(requests);
        const there = await theirs[connection]!.ask(requests);
        // Such a BITFIELD still lengthens or creates its key. DKVS calls that a change; Redis doesn't.
        if (requests.some((words, i) => overflowsOnly(words, there[i]!)))
          mayConflictHere ||= lengths !== (await watchedLengths(theirs[1]!, steps));
        requests.forEach((words, i) => {
          const [one, other] = [here[i]!, there[i]!];
          if (one.toString('latin1') === '+QUEUED\r\n') queued.push(words);
          // Such a SET leaves a missing key missing. Redis 7 calls that a change; DKVS and Redis 8.8 don't.
          else if (expiresAtOnce(words) && missing.includes(words[1]!) && !/^-/.test(String(other)))
            mayConflictThere = true;
          if (words[0] === 'EXEC') {
            outcomes.add(one.toString('latin1', 0, 10).split(/[\d ]/)[0]!);
            const [ran, ranThere] = [repliesIn(one), repliesIn(other)];
            const all = queued;
            queued = [];
            // The error that undid the transaction is compared with Redis's reply to that command.
            const abort = abortAtLimit(one);
            const refusal = abort && ranThere?.[abort.position];
            if (abort && refusal && agree(all[abort.position]!, abort.error, refusal)) {
              haveOtherData = true;
              return;
            }
            if (
              (mayConflictThere && ran !== null && String(other) === '*-1\r\n') ||
              (mayConflictHere && ranThere !== null && String(one) === '*-1\r\n')
            ) {
              haveOtherData = true;
              return;
            }
            if (
              ran?.length === all.length &&
              ranThere?.length === all.length &&
              all.every((each, at) => agree(each, ran[at]!, ranThere[at]!))
            ) {
              return;
            }
          }
          if (agree(words, one, other)) return;
          assert.equal(
            one.toString('latin1'),
            other.toString('latin1'),
            `seed ${firstSeed}, session ${session}: ${JSON.stringify(words)} in ${JSON.stringify(steps)}`,
          );
        });
      }
      for (const [link] of haveOtherData ? [ours, theirs] : [])
        assert.equal(String(await link!.ask([['FLUSHALL']])), '+OK\r\n');
    }
    assert.deepEqual([...outcomes].sort(), ['*', '*-', '-ERR', '-EXECABORT']);
  });
}

for (const entrance of ENTRANCES)
  describe(`the transactions of Redis, and of DKVS ${entrance.title}`, () =>
    compareSessions(entrance));
