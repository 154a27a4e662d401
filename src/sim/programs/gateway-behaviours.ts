import { CHANNELS, SHARD_CHANNELS } from '../clients/message-scenarios.ts';
import { outcomeText } from '../clients/observed-outcome.ts';
import { pick } from '../pick.ts';
import { type Behaviour, mix, overwrite, pause, produce, watch, work } from './behaviours.ts';
import { usualDelayMaxMs } from './gateway-claims.ts';
import type { GatewayPlan } from './gateway-plan.ts';
import type { Call, Program, Steps } from './program.ts';
import { WRONG_LOGIN } from './users.ts';

// The programs that run only beside a gateway.

const SCRIPT_COUNTS = [1, 1, 1, 4, 30] as const;
/** The scripts of one burst begin within this time. */
const SCRIPTS_SPREAD_MS = 20;
const SCRIPTS_PAUSE_MS = 1000;
const SCRIPT_WRITES_MAX = 3;

const PUBLISH_PAUSE_MS = 100;
const MESSAGES_MAX = 3;

const PLAYERS = 4;
const TURNS = 8;
/** How long a player keeps the token. So the players begin to wait this far apart. */
const TURN_MS = 200;
const TURN_WAIT_SECONDS = 2;

/** A node checks four wrong passwords a second from one host, so these keep it busy for longer than L21
 *  allows. */
const GUESSERS = 16;
/** The other programs log in first. */
const GUESS_AFTER_MS = 500;

/** With these, a pipeline's replies fill the buffers of the network and the gateway. */
const LONG_VALUE_BYTES = 250;
const LONG_READ_KEYS = 16;
const LONG_READS = 12;
const UNREAD_MS_MAX = 1500;

const USUAL: readonly Behaviour[] = [overwrite, watch, work, mix, produce, mix];

/** What the programs of each gateway do. */
export function gatewayBehaviours(plan: GatewayPlan): readonly (readonly Behaviour[])[] {
  const guessers = plan.hasWrongPassword ? [retryWrongPassword] : [];
  const others = [...guessers, ...(plan.hasLongReplies ? [readLate] : [])];
  return [
    [...USUAL, ...USUAL, writeWithoutSession, runScripts, shareToken, publish, ...others],
    [overwrite, watch, work, mix, runScripts, publish],
  ];
}

/** Publishes several messages in one entry. */
function* publish(program: Program): Steps {
  const { random } = program.world;
  for (;;) {
    yield* random.chance(0.3) ? pause(program) : program.sleep(PUBLISH_PAUSE_MS * random.float());
    const commands = Array.from({ length: 1 + random.below(MESSAGES_MAX) }, () => {
      const isSharded = random.chance(0.3);
      const channel = pick(random, isSharded ? SHARD_CHANNELS : CHANNELS);
      return [isSharded ? 'SPUBLISH' : 'PUBLISH', channel, program.uniqueName()];
    });
    yield* program.send(yield* program.connected(), [
      ...[['MULTI'], ...commands].map((args) => ({ args, logged: null })),
      { args: ['EXEC'], logged: ['TRANSACTION', ...commands.flatMap((args) => ['3', ...args])] },
    ]);
  }
}

/** Pipelines a write and many long reads, and only later begins to read the replies. */
function* readLate(program: Program): Steps {
  const { gateway, number, random } = program.world;
  for (;;) {
    yield* pause(program);
    const connection = yield* program.connected();
    const key = `long.${number}.${gateway!.epoch()}`;
    const write = () => ({
      args: ['SET', key, program.uniqueName().padEnd(LONG_VALUE_BYTES, '.')],
    });
    const read = () => ({ args: ['MGET', ...Array<string>(LONG_READ_KEYS).fill(key)] });
    const calls = [write(), ...Array.from({ length: LONG_READS }, read)];
    const unreadMs = UNREAD_MS_MAX * random.float();
    connection.pauseFor(unreadMs);
    const outcomes = yield* program.send(connection, calls, unreadMs);
    if (outcomes.some(({ kind }) => kind !== 'reply')) continue;
    const value = calls[0]!.args[2]!;
    const sawWrite = outcomes.slice(1).every((outcome) => outcomeText(outcome).includes(value));
    program.claim(
      'R22',
      sawWrite,
      "has read late, and missed its pipeline's write",
      'replies read late',
    );
  }
}

/** Sends a write that a gateway can't repeat, because it can't run in a session. */
function* writeWithoutSession(program: Program): Steps {
  for (;;) {
    yield* pause(program);
    const logged = ['SET', `direct.${program.world.number}`, program.uniqueName()];
    const call = { args: ['INDB', '0', ...logged], logged, isUnrepeatable: true };
    yield* program.send(yield* program.connected(), [call]);
  }
}

/** Starts scripts that each connect, send a few writes and close immediately. */
function* runScripts(program: Program): Steps {
  const { random } = program.world;
  for (;;) {
    yield* program.sleep(SCRIPTS_PAUSE_MS);
    yield* pause(program);
    const length = pick(random, SCRIPT_COUNTS);
    yield* program.together(Array.from({ length }, (_, at) => runScript(program, at)));
  }
}

/** While nothing fails, a script is served like any other client (L22). */
function* runScript(program: Program, place: number): Steps {
  const { clock, gateway, number, random } = program.world;
  yield* program.sleep(SCRIPTS_SPREAD_MS * random.float());
  const sinceMs = clock.now();
  const writes = Array.from({ length: 1 + random.below(SCRIPT_WRITES_MAX) }, (_, at) => ({
    args: ['SET', `note.${number}.${place}.${at}`, program.uniqueName()],
  }));
  // A command that changes the connection makes the gateway answer before it has run all writes.
  const naming: Call = { args: ['CLIENT', 'SETNAME', 'script'], logged: null };
  const calls = random.chance(0.3) ? [naming, ...writes] : writes;
  const reads = random.chance(0.5);
  const outcomes = yield* program.sendAndClose(calls, reads ? 'half-close' : 'close');
  const claim = (holds: boolean, how: string, what: string) => {
    if (gateway!.isCalmSince(sinceMs))
      program.claim('L22', holds, `sent ${calls.at(-1)!.args.join(' ')} ${what}`, `${how} served`);
  };
  if (reads) {
    const isServed = outcomes.every(({ kind }) => kind === 'reply');
    return claim(isServed, 'half-closed client', 'and closed its side, but lacks a reply');
  }
  if (!gateway!.isCalmSince(sinceMs)) return;
  yield* program.sleep(usualDelayMaxMs(gateway!.plan));
  const [, key, value] = writes.at(-1)!.args;
  const [read] = yield* program.sendAndClose([{ args: ['GET', key!] }], 'half-close');
  claim(
    outcomeText(read!) === `$${value}`,
    'closed client',
    "and closed, but the write hasn't run",
  );
}

/** Several connections pass a token through a list. Each waits for it again right after its push. */
function* shareToken(program: Program): Steps {
  for (;;) {
    yield* pause(program);
    const game = { key: `token.${program.uniqueName()}`, turns: 0, waiting: new Map() };
    yield* program.together(Array.from({ length: PLAYERS }, (_, at) => play(program, game, at)));
  }
}

interface Game {
  readonly key: string;
  turns: number;
  /** Since when each player has waited. */
  readonly waiting: Map<number, number>;
}

/** While nothing fails, the token goes to the player that has waited longest (L22). */
function* play(program: Program, game: Game, player: number): Steps {
  const { clock, gateway } = program.world;
  const { key, waiting } = game;
  const beganMs = clock.now();
  const connection = yield* program.newConnection();
  yield* program.sleep(player * TURN_MS);
  for (let hasToken = player === PLAYERS - 1; game.turns < TURNS; hasToken = true) {
    const push = hasToken ? [{ args: ['RPUSH', key, program.uniqueName()] }] : [];
    const logged = ['BLPOP', key, `none.${program.uniqueName()}`];
    const pop = { args: [...logged, `${TURN_WAIT_SECONDS}`], logged };
    const sinceMs = clock.now();
    waiting.set(player, sinceMs);
    const outcomes = yield* program.send(connection, [...push, pop], TURN_WAIT_SECONDS * 1000);
    const earlyMs = Math.round(sinceMs - Math.min(...waiting.values()));
    waiting.delete(player);
    const taken = outcomes.at(-1)!;
    if (taken.kind !== 'reply' || taken.value.kind !== 'array') break;
    if (gateway!.isCalmSince(beganMs) && waiting.size > 0) {
      const what = `took from ${key} before a client that had waited ${earlyMs} ms longer`;
      program.claim('L22', earlyMs < TURN_MS / 2, what, 'longest waiter served first');
    }
    game.turns++;
    yield* program.sleep(TURN_MS);
  }
  connection.close();
}

/** Many connections try an old password again and again. That must not delay other programs (L21). */
function* retryWrongPassword(program: Program): Steps {
  yield* program.sleep(GUESS_AFTER_MS);
  yield* program.together(Array.from({ length: GUESSERS }, () => guess(program)));
}

function* guess(program: Program): Steps {
  for (;;) {
    const connection = program.dial();
    do {
      const outcome = yield* program.logIn(connection, WRONG_LOGIN);
      const isRefused = outcome.kind === 'unavailable' && outcome.reason.startsWith('WRONGPASS ');
      const covers = isRefused ? 'wrong password refused' : null;
      program.claim('R9', outcome.kind !== 'reply', 'has logged in with a wrong password', covers);
    } while (!connection.isClosed && program.world.random.chance(0.5));
    connection.close();
    yield* pause(program);
  }
}
