import type { Limits } from '../../src/base/limits.ts';
import { FEATURE_LEVEL } from '../../src/base/log/feature-level.ts';
import { array, bulk } from '../../src/base/replies/reply.ts';
import { machineOfLevel } from '../kv/snapshots.ts';
import { TestMachine } from '../kv/test-machine.ts';
import { respOf } from '../protocol/written.ts';
import { type Answer, FakeServer } from './fake-server.ts';

export const newKv = (limits: Partial<Limits> = {}): TestMachine =>
  new TestMachine(limits, machineOfLevel(FEATURE_LEVEL));

/** What it says to CONFIG GET. */
const LIMITS = ['key-bytes-max', '8192', 'value-bytes-max', '10000', 'entry-bytes-max', '3145728'];

/** Answers like a node with this data. */
export const answerOf =
  (kv: TestMachine): Answer =>
  (words) => {
    const [name] = words;
    if (name === 'TIME') return respOf(array([bulk('1'), bulk('0')]));
    if (name === 'CONFIG') return respOf(array(LIMITS.map(bulk)));
    return respOf(kv.runWords(words));
  };

export const serveTold = (kv: TestMachine): Promise<FakeServer> => FakeServer.listen(answerOf(kv));
