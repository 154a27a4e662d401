import type { Client } from '../../api/client.ts';
import type { Argument } from '../../client/client.ts';
import { keysWith } from '../../client/values/key-scan.ts';

/** The most keys that a completion offers. A longer list would not help the user. */
const KEYS_MAX = 100;
const LOOK_MS = 300;

/** Up to 100 keys that start with these bytes, in order, found within 0.3 s. */
export async function findKeys(client: Client, prefix: Uint8Array): Promise<readonly Uint8Array[]> {
  const keys: Uint8Array[] = [];
  const endMs = performance.now() + LOOK_MS;
  const ask = (args: readonly Argument[]) =>
    client.ask(args, { deadlineMs: Math.max(1, endMs - performance.now()) });
  try {
    for await (const page of keysWith({ ask }, prefix)) {
      keys.push(...page);
      if (keys.length >= KEYS_MAX || performance.now() > endMs) break;
    }
  } catch {
    // After a failure, offer the keys that were found so far.
  }
  return keys.sort(Buffer.compare).slice(0, KEYS_MAX);
}
