import { FEATURE_LEVEL } from '../../src/base/feature-level.ts';
import type { Limits } from '../../src/base/limits.ts';
import { array, bulk } from '../../src/base/reply.ts';
import { RespWriter } from '../../src/protocol/resp/reply-writer.ts';
import { machineOfLevel } from '../kv/snapshots.ts';
import { TestMachine } from '../kv/test-machine.ts';
import { type Answer, FakeServer } from './fake-server.ts';

export const newKv = (limits: Partial<Limits> = {}): TestMachine =>
  new TestMachine(limits, machineOfLevel(FEATURE_LEVEL));

/** What it says to CONFIG GET. */
const LIMITS = ['key-bytes-max', '8192', 'value-bytes-max', '10000', 'entry-bytes-max', '3145728'];

/** Answers like a node with this data. */
export const answerOf =
  (kv: TestMachine): Answer =>
  (words) => {
    const writer = new RespWriter();
    const [name] = words;
    if (name === 'TIME') writer.write(array([bulk('1'), bulk('0')]));
    else if (name === 'CONFIG') writer.write(array(LIMITS.map(bulk)));
    else writer.write(kv.runWords(words));
    return Buffer.from(writer.take());
  };

export const serveTold = (kv: TestMachine): Promise<FakeServer> => FakeServer.listen(answerOf(kv));
