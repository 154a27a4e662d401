import { HEAP, SLICE_LENGTH } from '../limits.ts';
import type { Memory } from '../runtime/memory.ts';
import { flatCopy } from './flat-copy.ts';

const PARTS_PER_CHUNK = 1024;

/** Builds a string from many short parts with little memory. With `+=` or one list of all parts, each
 *  part would take many times its length. The node can send heartbeats after each chunk. */
export class TextBuilder {
  /** The length of all parts so far. */
  length = 0;
  private readonly memory: Memory;
  private readonly mark: number;
  private readonly chunks: string[] = [];
  private parts: string[] = [];
  /** The length of text for which memory has been reserved (`Memory.reserve`). */
  private reserved = 0;

  constructor(memory: Memory) {
    this.memory = memory;
    this.mark = memory.mark;
  }

  add(part: string): void {
    if (part === '') return;
    this.parts.push(part);
    this.length += part.length;
    if (this.parts.length < PARTS_PER_CHUNK && this.length - this.reserved < SLICE_LENGTH) return;
    this.memory.reserve(HEAP.string + this.length - this.reserved);
    this.reserved = this.length;
    this.chunks.push(this.parts.join(''));
    this.parts = [];
    this.memory.heartbeat.now();
  }

  /** Converts a text slice by slice, and appends the results. Slices limit the memory, because the result
   *  of `String.replace` holds memory for each match until it is copied. */
  addConverted(text: string, convert: (slice: string) => string): void {
    for (let at = 0; at < text.length; at += SLICE_LENGTH) {
      this.add(flatCopy(convert(text.slice(at, at + SLICE_LENGTH))));
    }
  }

  /** Joins all parts into a new string for the script. */
  finish(): string {
    const { chunks, memory, parts } = this;
    const text = memory.join(chunks.length === 0 ? parts : [...chunks, ...parts]);
    memory.release(this.mark);
    return text;
  }
}

/** Returns a new string for the script: `text`, with each character converted independently of the
 *  others. */
export function convertedText(
  memory: Memory,
  text: string,
  convert: (slice: string) => string,
): string {
  const builder = new TextBuilder(memory);
  builder.addConverted(text, convert);
  return builder.finish();
}
