import assert from 'node:assert/strict';
import type { World } from '../test-world.ts';

/** The library as a program in plain JavaScript sees it. */
// biome-ignore lint/suspicious/noExplicitAny: these tests make the calls that the types forbid.
export type Untyped = any;

export const untyped = ({ cluster }: World): Untyped => cluster.connect();

/** Asserts that a call throws or rejects with a `UsageError`. */
export const refuses = (call: () => unknown, message: RegExp): Promise<void> =>
  assert.rejects(async () => await call(), { code: 'USAGE', message }, String(call));
