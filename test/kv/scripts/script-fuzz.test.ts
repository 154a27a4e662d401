import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Prng } from '../../../src/base/prng.ts';
import { installNodeNative } from '../../../src/nodejs/native.ts';
import { amount, slow } from '../../amount.ts';
import { ScriptMutator } from '../../lua/mutated-scripts.ts';
import { CommandGenerator } from '../../real/redis/generated-commands.ts';
import { cpuLimitMs } from '../../runner/calibration.ts';
import { firstSeed } from '../../seeds.ts';
import { contentOf, machineOfLevel } from '../snapshots.ts';
import { TestMachine } from '../test-machine.ts';

const COUNT = amount(150, 400);
/** Far above what a script takes, because other processes may need the CPU. */
const CPU_MS_MAX = 1000;
const FAILED = /, on @user_script:\d+\.$/;

installNodeNative();

/** Scripts of random parts that also call random commands, in loops and with errors. */
class Scripts {
  private readonly random = new Prng(firstSeed);
  private readonly commands = new CommandGenerator(firstSeed);
  private readonly mutator = new ScriptMutator(firstSeed);

  next(): string[] {
    const { random } = this;
    const args: string[] = [];
    const lines = Array.from({ length: 1 + random.below(5) }, () => this.line(args));
    if (random.chance(0.1)) lines.push(this.mutator.mutated());
    if (random.chance(0.3)) lines.push("error('the end')");
    return [random.chance(0.1) ? 'EVAL_RO' : 'EVAL', lines.join('\n'), '0', ...args];
  }

  private line(args: string[]): string {
    const words = this.commands.next();
    const from = args.length + 1;
    args.push(...words);
    const call = `redis.pcall(unpack(ARGV, ${from}, ${args.length}))`;
    switch (this.random.below(6)) {
      case 0:
        return `for i = 1, ${10 ** this.random.below(7)} do ${call} end`;
      case 1:
        return `do local s = cjson.encode(${call}) redis.pcall('SET', 'k1', s:rep(9)) end`;
      case 2:
        return `pcall(function() for k, v in pairs(${call}) do redis.call('APPEND', v, k) end end)`;
      case 3:
        return `redis.pcall('SET', 'a', tostring(${call}):rep(${10 ** this.random.below(6)}))`;
      default:
        return call;
    }
  }
}

describe('any EVAL', () => {
  it('ends soon with a reply, and changes nothing if it fails', { skip: slow }, () => {
    const kv = new TestMachine({}, machineOfLevel(3));
    const scripts = new Scripts();
    const limitMs = cpuLimitMs(CPU_MS_MAX);
    let failed = 0;
    for (let i = 0; i < COUNT; i++) {
      const words = scripts.next();
      const before = i % 8 === 0 ? contentOf(kv.machine) : null;
      const { dataBytes } = kv.machine;
      const started = process.cpuUsage();
      const reply = kv.runWords(words);
      const { user, system } = process.cpuUsage(started);
      const name = `seed ${firstSeed}, script ${i}: ${JSON.stringify(words).slice(0, 2000)}`;
      assert.ok((user + system) / 1000 < limitMs, `${(user + system) / 1000} ms: ${name}`);
      // A script that returns an error has not failed, and its reply names no place.
      if (reply.kind !== 'error' || !FAILED.test(reply.text)) continue;
      failed++;
      assert.equal(kv.machine.dataBytes, dataBytes, name);
      // The script itself is kept, and so is part of the hash.
      if (before !== null)
        assert.deepEqual(withoutHash(contentOf(kv.machine)), withoutHash(before));
    }
    assert.ok(failed > COUNT / 10 && failed < COUNT * 0.9, `${failed} failed`);
  });

  it('ends soon if it adds to a long value again and again', { skip: slow }, () => {
    const kv = new TestMachine({}, machineOfLevel(3));
    kv.run('SETRANGE long 1000000 x');
    for (const name of ['INCRBY', 'INCRBYFLOAT']) {
      const started = process.cpuUsage();
      const reply = kv.runWords([
        'EVAL',
        `while true do redis.pcall('${name}', 'long', 1) end`,
        '0',
      ]);
      const { user, system } = process.cpuUsage(started);
      assert.match(reply.kind === 'error' ? reply.text : '', /more than \d+ steps/);
      assert.ok((user + system) / 1000 < cpuLimitMs(CPU_MS_MAX), name);
    }
  });
});

const withoutHash = (content: unknown) => ({ ...(content as object), hash: 0 });
