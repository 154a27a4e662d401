import { parentPort, workerData } from 'node:worker_threads';
import { installNodeNative } from '../../src/host/native.ts';
import { machineOfLevel } from './snapshots.ts';
import { Told } from './told.ts';

/* A worker of script-heap.test.ts, with a small heap. It applies requests, and posts how each has
/* ended. */

export interface Task {
  readonly level: number;
  readonly requests: readonly (readonly string[])[];
}

export interface Result {
  /** The first error in the reply, or its kind. */
  readonly outcome: string;
  readonly hasChanged: boolean;
}

installNodeNative();
const { level, requests }: Task = workerData;
const told = new Told({}, machineOfLevel(level));
const { machine } = told;
machine.publications.isHeard = true;

function resultOf(request: readonly string[]): Result {
  const { revision } = machine;
  const reply = told.tellWords(request);
  machine.publications.take();
  const errors = (reply.kind === 'array' ? reply.items : [reply]).filter((each) => 'text' in each);
  const text = errors.find((each) => each.text.startsWith('ERR'))?.text;
  return { outcome: text?.slice(0, 200) ?? reply.kind, hasChanged: machine.revision > revision };
}
parentPort!.postMessage(requests.map(resultOf));
