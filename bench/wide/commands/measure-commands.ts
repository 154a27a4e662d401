import { Prng } from '../../../src/base/prng.ts';
import { type RequestWords, sizeOfWords } from '../../../src/protocol/resp/request-writer.ts';
import { compare, perRequest } from '../compare.ts';
import { Inputs, type Size } from '../inputs.ts';
import type { Cost, Plan } from '../rows.ts';
import { ENTRANCES, type Entrance, type Side } from '../sides.ts';
import type { Effort } from '../turns.ts';
import { type Case, caseOf, type Family, FORMS, type Form, times } from './case.ts';
import { families } from './families.ts';
import { entrancesOf, formsOf, PREPARATION, SEND, specsOf } from './forms.ts';
import { type Scene, scenes } from './scenes.ts';
import { requestsOf } from './template.ts';

/** The most requests in one write, the most bytes that they move, and about Redis's most time for them. */
const PIPELINE = { requests: 512, bytes: 1_000_000, redisUs: 1000 } as const;
/** Two servers may format numbers and IDs differently. */
const REPLY_TOLERANCE = { factor: 1.2, bytes: 8 } as const;
/** A pipeline has many requests, so fewer runs of it fill a round. */
const RUNS_PER_PIPELINE = 4;
/** The code that all commands share is compiled before the first case. Much of it runs once
 *  for each sync, and needs about 10,000 single commands. */
const WARM_UP = { commands: 'SET a {value}; GET a; INCR n; HSET h {i} x', requests: 5120 } as const;
/** A scene's requests share few syncs, so it needs more time for as many of them. */
const SCENE_WARM_UPS = 4;
const SMALL: Size = { name: 'small', elements: 10, bytes: 100 };

/** One way to run a case. */
interface Variant {
  readonly one: Case;
  readonly size: Size;
  readonly form: Form;
  readonly entrance: Entrance;
}

const titleOf = ({ form, size, one }: Variant): string =>
  `${form}, ${size.name}, ${one.title ?? one.commands}`;

/** Measures every command and scene. @param sides Redis first */
export async function measureCommands(sides: readonly Side[], plan: Plan): Promise<void> {
  const random = plan.isSample ? new Prng(plan.seed) : null;
  const chosen = families.map((family) =>
    family.cases
      .flatMap((one) => variantsOf(family, caseOf(one), random))
      .filter((variant) => plan.includes(variant.entrance, titleOf(variant))),
  );
  const chosenScenes = scenes.flatMap((scene) =>
    ENTRANCES.filter((at) => plan.includes(at, scene.title)).map((entrance) => ({
      scene,
      entrance,
    })),
  );
  const ways = [...chosen.flat(), ...chosenScenes.map((one) => ({ ...one, form: 'alone' }))];
  for (const entrance of ENTRANCES) {
    for (const form of FORMS) {
      const needsIt = (way: (typeof ways)[number]): boolean =>
        way.entrance === entrance && (form !== 'alone' || way.form === form);
      if (!ways.some(needsIt)) continue;
      await Promise.all(sides.slice(1).map((side) => warmUp(side, entrance, form)));
    }
  }
  for (const [i, family] of families.entries())
    await measureFamily(sides, plan, family, chosen[i]!);
  for (const { scene, entrance } of chosenScenes)
    plan.add(entrance, scene.title, await measureScene(sides, plan, scene, entrance));
}

/**
 * @param random draws a sample: the smallest and a larger size in the first form at a node, and one other
 *   variant. Null for all variants.
 */
function variantsOf({ sizes }: Family, one: Case, random: Prng | null): readonly Variant[] {
  const [forms, entrances] = [formsOf(one), entrancesOf(one)];
  const all = sizes.flatMap((size) =>
    forms.flatMap((form) => entrances.map((entrance) => ({ one, size, form, entrance }))),
  );
  if (random === null) return all;
  const isPlain = ({ form, entrance }: Variant): boolean =>
    form === forms[0] && entrance === 'node';
  const oneOf = (variants: readonly Variant[]): Variant[] =>
    variants.slice(random.below(variants.length)).slice(0, 1);
  const [smallest, ...larger] = all.filter(isPlain);
  return [smallest!, ...oneOf(larger), ...oneOf(all.filter((variant) => !isPlain(variant)))];
}

async function warmUp(side: Side, entrance: Entrance, form: Form): Promise<void> {
  const link = await side.connect(entrance);
  const next = requestsOf(WARM_UP.commands, new Inputs(SMALL, 0));
  await link.ask([PREPARATION]);
  const batches = WARM_UP.requests / PIPELINE.requests / (form === 'alone' ? 2 : 1);
  for (let i = 0; i < batches; i++) await SEND[form](link, times(PIPELINE.requests, next));
  side.disconnect();
}

async function measureFamily(
  sides: readonly Side[],
  plan: Plan,
  family: Family,
  variants: readonly Variant[],
): Promise<void> {
  const warm = new Set<Case>();
  for (const [size, ofSize] of Map.groupBy(variants, (variant) => variant.size)) {
    const inputs = new Inputs(size, plan.seed);
    const data = family.fill(inputs);
    let needsData = true;
    for (const variant of ofSize) {
      const { one, form, entrance } = variant;
      if (needsData) await Promise.all(sides.map((side) => side.fill(data)));
      needsData = specsOf(one).some(({ isRead }) => !isRead);
      const { roundMs, runsMax, warmUpMs } = plan.effort;
      const effort: Effort = {
        ...plan.effort,
        warmUpMs: warm.has(one) ? roundMs : warmUpMs,
        runsMax: form === 'alone' ? runsMax : runsMax / RUNS_PER_PIPELINE,
      };
      warm.add(one);
      plan.add(entrance, titleOf(variant), await measureCase(sides, effort, variant, inputs));
    }
  }
}

async function measureCase(
  sides: readonly Side[],
  effort: Effort,
  { one, form, entrance }: Variant,
  inputs: Inputs,
): Promise<Cost[]> {
  /** The first side decides both. */
  let expected = null as { readonly replyBytes: number; readonly depth: number } | null;
  const costs = await compare(sides, effort, async (side) => {
    const commands = side.checkout === null ? (one.redis ?? one.commands) : one.commands;
    const next = requestsOf(commands, inputs);
    const link = await side.connect(entrance);
    const costOf = (batches: number, depth: number): Promise<number> =>
      side.costOf(entrance, async () => {
        for (let i = 0; i < batches; i++) await SEND[form](link, times(depth, next));
      });
    await link.ask([PREPARATION]);
    const [first, bytesBefore] = [next(), link.receivedBytes];
    await SEND[form](link, [first]);
    const replyBytes = link.receivedBytes - bytesBefore;
    expected ??= {
      replyBytes,
      depth: form === 'alone' ? 1 : await depthOf(first, replyBytes, (depth) => costOf(1, depth)),
    };
    if (one.repliesDiffer !== true) checkLength(replyBytes, expected.replyBytes);
    const { depth } = expected;
    return (batches) => costOf(batches, depth);
  });
  return perRequest(costs, expected?.depth ?? 1);
}

/** How many requests a pipeline has. @param costOf measures a pipeline at Redis */
async function depthOf(
  request: readonly RequestWords[],
  replyBytes: number,
  costOf: (depth: number) => Promise<number>,
): Promise<number> {
  const bytes = request.reduce((sum, words) => sum + sizeOfWords(words), replyBytes);
  const depthMax = Math.min(PIPELINE.requests, Math.ceil(PIPELINE.bytes / bytes));
  let depth = Math.min(2, depthMax);
  while (depth < depthMax && (await costOf(depth)) < PIPELINE.redisUs)
    depth = Math.min(4 * depth, depthMax);
  return depth;
}

/** Equal lengths show that both sides have done the same work. @throws if they differ */
function checkLength(bytes: number, expected: number): void {
  const [least, most] = [Math.min(bytes, expected), Math.max(bytes, expected)];
  if (most > REPLY_TOLERANCE.factor * least + REPLY_TOLERANCE.bytes)
    throw new Error(`the replies have ${bytes} bytes, and those of Redis ${expected}`);
}

async function measureScene(
  sides: readonly Side[],
  plan: Plan,
  scene: Scene,
  entrance: Entrance,
): Promise<Cost[]> {
  const { value } = new Inputs(SMALL, plan.seed);
  const effort = { ...plan.effort, warmUpMs: SCENE_WARM_UPS * plan.effort.warmUpMs };
  const costs = await compare(sides, effort, async (side) => {
    await side.fill([]);
    const job = await scene.prepare(() => side.connect(entrance), value);
    return (runs) =>
      side.costOf(entrance, async () => {
        for (let i = 0; i < runs; i++) await job();
      });
  });
  return perRequest(costs, scene.requests);
}
