import { parentPort, workerData } from 'node:worker_threads';
import { pack, ReplyCursor } from '../../../src/base/replies/packed-reply.ts';
import type { Reply } from '../../../src/base/replies/reply.ts';
import { installNodeNative } from '../../../src/nodejs/native.ts';
import { machineOfLevel } from '../snapshots.ts';
import { TestMachine } from '../test-machine.ts';

/* A worker of script-heap.test.ts, with a small heap. It applies requests, and posts how each has
 * ended. */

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
const kv = new TestMachine({}, machineOfLevel(level));
const { machine } = kv;
machine.publications.isHeard = true;

function firstError(reply: Reply): string | undefined {
  const bytes = pack(reply);
  if (bytes.kind !== 'packed') return reply.kind === 'error' ? reply.text : undefined;
  for (const cursor = ReplyCursor.of(bytes); !cursor.isAtEnd;) {
    cursor.next();
    const leaf = cursor.list === null && !cursor.isBulk ? cursor.leaf : null;
    if (leaf?.kind === 'error' && leaf.text.startsWith('ERR')) return leaf.text;
  }
  return undefined;
}

function resultOf(request: readonly string[]): Result {
  const { revision } = machine;
  const reply = kv.runWords(request);
  machine.publications.take();
  const text = firstError(reply);
  return { outcome: text?.slice(0, 200) ?? reply.kind, hasChanged: machine.revision > revision };
}
parentPort!.postMessage(requests.map(resultOf));
