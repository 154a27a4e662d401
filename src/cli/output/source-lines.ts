import { readFileSync } from 'node:fs';
import { SourceMap } from 'node:module';
import { fileURLToPath } from 'node:url';

/**
 * Maps a stack trace from lines of the bundle to lines of the source, such as `src/raft/raft.ts:120:5`.
 *
 * Reading the source map can take longer than an election timeout, so this is used only to report bugs.
 * It must not be a hook for all stacks: Node.js makes one whenever a write finds its connection reset.
 */
export function withSourceLines(stack: string): string {
  const bundle = fileURLToPath(import.meta.url);
  const [start, ...places] = stack.split(`${bundle}:`);
  const map = places.length === 0 ? null : readMap(`${bundle}.map`);
  if (map === null) return stack;
  const named = places.map((text) => {
    const [place = '', line, column] = /^(\d+):(\d+)/.exec(text) ?? [];
    const source = place === '' ? null : sourceOf(map, Number(line), Number(column));
    return source === null ? `${bundle}:${text}` : source + text.slice(place.length);
  });
  return start + named.join('');
}

/** Reads a source map. Returns null if that fails; the stack then keeps the lines of the bundle. */
function readMap(file: string): SourceMap | null {
  try {
    return new SourceMap(JSON.parse(readFileSync(file, 'utf8')));
  } catch {
    return null;
  }
}

function sourceOf(map: SourceMap, line: number, column: number): string | null {
  const entry = map.findEntry(line - 1, column - 1);
  if (!('originalSource' in entry)) return null;
  // The source map's paths are relative to its own folder, so their leading `../` is removed.
  const file = entry.originalSource.replace(/^(\.\.\/)+/, '');
  return `${file}:${entry.originalLine + 1}:${entry.originalColumn + 1}`;
}
