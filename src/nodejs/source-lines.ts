import { readFileSync, statSync } from 'node:fs';
import Module, { type SourceMap } from 'node:module';

/** A frame in a bundle. It may name any folder: cached code keeps the path at which it was compiled. */
const FRAME = /^( +at (?:async )?(?:.*? \()?).*[\\/]bundles[\\/]([\w.-]+):(\d+):(\d+)/gm;

/**
 * Maps a stack trace from lines of the bundles to lines of the source, such as `src/raft/raft.ts:120:5`.
 *
 * Reading a source map can take longer than an election timeout, so this is used only to report bugs.
 * It must not be a hook for all stacks: Node.js makes one whenever a write finds its connection reset.
 */
export function withSourceLines(stack: string): string {
  const maps = new Map<string, SourceMap | null>();
  return stack.replace(
    FRAME,
    (frame, start: string, bundle: string, line: string, column: string) => {
      if (!maps.has(bundle)) maps.set(bundle, readMap(new URL(`${bundle}.map`, import.meta.url)));
      const entry = maps.get(bundle)?.findEntry(Number(line) - 1, Number(column) - 1);
      if (entry === undefined || !('originalSource' in entry)) return frame;
      // The source map's paths are relative to its own folder, so their leading `../` is removed.
      const file = entry.originalSource.replace(/^(\.\.\/)+/, '');
      return `${start}${file}:${entry.originalLine + 1}:${entry.originalColumn + 1}`;
    },
  );
}

/** Maps the stacks of uncaught errors, before Node.js prints them. Only for processes of DKVS itself. */
export function mapUncaughtErrors(): void {
  process.on('uncaughtExceptionMonitor', (error) => {
    if (typeof error?.stack === 'string') error.stack = withSourceLines(error.stack);
  });
}

/** Reads a source map. Returns null if that fails; the stack then keeps the lines of the bundle. */
function readMap(file: URL): SourceMap | null {
  try {
    // An upgrade has replaced the file, so its lines belong to a different version.
    if (statSync(file).ctimeMs > performance.timeOrigin) return null;
    return new Module.SourceMap(JSON.parse(readFileSync(file, 'utf8')));
  } catch {
    return null;
  }
}
