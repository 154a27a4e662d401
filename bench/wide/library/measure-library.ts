import process from 'node:process';
import { pathToFileURL } from 'node:url';
import { isDeepStrictEqual } from 'node:util';
import { Redis } from 'ioredis';
import type { RequestWords } from '../../../src/protocol/resp/request-writer.ts';
import { USER } from '../../servers/cluster.ts';
import { addressAt } from '../../servers/local-cluster.ts';
import { times } from '../commands/case.ts';
import { compare, perRequest } from '../compare.ts';
import { Inputs, type Size } from '../inputs.ts';
import type { Plan } from '../rows.ts';
import type { Side } from '../sides.ts';
import type { Call, LibraryCase, Ours } from './case.ts';
import { libraryCases } from './cases.ts';

const CALLERS = 32;
/** The library and ioredis run more JavaScript for a call than a node for a command. */
const EFFORT_FACTOR = 2;
const SMALL: Size = { name: 'small', elements: 10, bytes: 24 };
const LARGE: Size = { name: 'large', elements: 10, bytes: 20_000 };

interface Variant {
  readonly title: string;
  readonly size: Size;
  readonly callers: number;
  readonly sharesKey: boolean;
}

const VARIANTS: readonly Variant[] = [
  { title: `${CALLERS} callers, small`, size: SMALL, callers: CALLERS, sharesKey: false },
  { title: `${CALLERS} callers of one key, small`, size: SMALL, callers: CALLERS, sharesKey: true },
  { title: '1 caller, large', size: LARGE, callers: 1, sharesKey: false },
  { title: '1 caller, small', size: SMALL, callers: 1, sharesKey: false },
  { title: `${CALLERS} callers, large`, size: LARGE, callers: CALLERS, sharesKey: false },
];
const SAMPLE = VARIANTS.slice(0, 3);

/** Does the job of a case for one caller. */
type Caller = (one: LibraryCase, call: Call, caller: number) => Promise<unknown>;

/**
 * Measures the CPU time of this process for each job. ioredis takes the place of Redis's side, but talks to
 * this tree's node, because a client's cost depends on how its replies arrive.
 */
export async function measureLibrary(sides: readonly Side[], plan: Plan): Promise<void> {
  const [, ...builds] = sides;
  const chosen = libraryCases.flatMap((one) =>
    (plan.isSample ? SAMPLE : VARIANTS)
      .map((variant) => ({ one, variant, title: `${variant.title}, ${one.title}` }))
      .filter(({ variant }) => one.sharesKey || !variant.sharesKey)
      .filter(({ title }) => plan.includes('library', title)),
  );
  if (chosen.length === 0) return;
  await using open = new AsyncDisposableStack();
  const callers = [ioredisAt(builds[0]!, open)];
  for (const side of builds) callers.push(await libraryOf(side, open));
  const { roundMs, warmUpMs } = plan.effort;
  const effort = {
    ...plan.effort,
    roundMs: EFFORT_FACTOR * roundMs,
    warmUpMs: EFFORT_FACTOR * warmUpMs,
  };
  for (const { one, variant, title } of chosen) {
    const calls = callsOf(variant, plan.seed);
    await Promise.all(builds.map((side) => side.fill(dataOf(calls))));
    let expected: unknown;
    const costs = await compare(sides, effort, async (side) => {
      const caller = callers[sides.indexOf(side)]!;
      const result = await caller(one, calls[0]!, 0);
      if (side.checkout === null) expected = result;
      if (expected !== undefined && !isDeepStrictEqual(result, expected))
        throw new Error('the result differs from that of ioredis');
      return async (runs) => {
        const before = process.cpuUsage();
        await Promise.all(
          calls.map(async (call, i) => {
            for (let run = 0; run < runs; run++) await caller(one, call, i);
          }),
        );
        const { user, system } = process.cpuUsage(before);
        return user + system;
      };
    });
    plan.add('library', title, perRequest(costs, calls.length));
  }
}

function ioredisAt({ ports }: Side, open: AsyncDisposableStack): Caller {
  const login = { username: USER[0], password: USER[1] };
  const connect = (): Redis =>
    open.adopt(new Redis(ports.node.port, '127.0.0.1', login), (redis) => redis.disconnect());
  const redis = connect();
  const clients = times(CALLERS, () => ({ redis, own: connect() }));
  return (one, call, caller) => one.theirs(clients[caller]!, call);
}

/** Loads the library of a build as a program would. */
async function libraryOf({ checkout, ports }: Side, open: AsyncDisposableStack): Promise<Caller> {
  const load = (name: string) =>
    import(new URL(`../build/bundles/${name}.js`, pathToFileURL(checkout!.dkvs)).href);
  const [address, login] = [addressAt(ports.node.port), { user: USER[0], password: USER[1] }];
  const clients: Ours = {
    db: open.use((await load('index')).connect(address, login)),
    client: open.use((await load('client')).connect([address], login)),
    address,
  };
  return (one, call) => one.ours(clients, call);
}

function callsOf({ size, callers, sharesKey }: Variant, seed: number): Call[] {
  const { value, elements } = new Inputs(size, seed);
  const text = value.toString();
  const names = times(elements, (i) => `name:${i}`);
  const ids = times(CALLERS, (i) => `${i}`);
  return times(callers, (i) => {
    return { id: ids[sharesKey ? 0 : i]!, text, record: { n: 0, text }, names, ids };
  });
}

function dataOf(calls: readonly Call[]): RequestWords[] {
  const { ids, text, record, names } = calls[0]!;
  const json = JSON.stringify(record);
  return [
    ...ids.map((id) => ['MSET', `text:${id}`, text, `wide:${id}`, `ü${text}`, `json:${id}`, json]),
    ...[...new Set(calls.map(({ id }) => id))].flatMap((id) => [
      ['HSET', `hash:${id}`, ...names.flatMap((name) => [name, json])],
      ['RPUSH', `list:${id}`, ...names.map(() => json)],
      ['SADD', `set:${id}`, ...names],
      ['ZADD', `zset:${id}`, ...names.flatMap((name, i) => [`${i}`, name])],
    ]),
  ];
}
