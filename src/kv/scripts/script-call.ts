import type { CommandLimits } from '../../base/limits.ts';
import type { Reply } from '../../base/replies/reply.ts';

/** How EVAL calls a script. Keys and arguments are byte strings. */
export interface ScriptCall {
  readonly isReadOnly: boolean;
  readonly keys: readonly string[];
  readonly argv: readonly string[];
  /** The leader's limits. Every node parses the script's commands, and all must use the same limits. */
  readonly limits: Omit<CommandLimits, 'flushableDatabases'>;
}

/** Runs scripts on a state (script-host.ts). */
export interface ScriptEngine {
  /** Converts a source to a byte string. */
  sourceOf(bytes: Uint8Array): string;
  /** @returns an error reply if the source isn't a valid script, else its SHA-1 */
  check(source: string): Reply | string;
  /** Runs a script that `check` accepts. */
  run(source: string, call: ScriptCall): Reply;
  /** Limits the memory of the compiled scripts that are kept. No result depends on it. */
  limitCompiled(bytesMax: number): void;
  /** See `CompiledScripts.dropUnused`. */
  dropUnusedCompiled(): void;
}
