import type { CollectionType, Content, FieldExpiry } from './json-lines.ts';

/** An element of a collection. */
export interface Element {
  /** The texts of the element, as in a line of an export: a field with its value, a member with its
   *  score, one text, or the words of a command that creates a part of a stream. */
  readonly texts: readonly Uint8Array[];
  /** When a field expires, in ms since 1970; 0 if it doesn't. */
  readonly expiresAtMs: number;
}

export const plainElement = (...texts: readonly Uint8Array[]): Element => ({
  texts,
  expiresAtMs: 0,
});

/** Collects the elements of a collection for the next line of an export. */
export class CollectionChunks {
  private readonly type: CollectionType;
  private elements: (readonly Uint8Array[])[] = [];
  private expiries: FieldExpiry[] = [];
  /** The number of the collection's elements in earlier lines of the export. */
  private offset = 0;
  /** The total size of the elements collected for the next line, in bytes. */
  bytes = 0;

  constructor(type: CollectionType) {
    this.type = type;
  }

  get count(): number {
    return this.elements.length;
  }

  add({ texts, expiresAtMs }: Element): void {
    this.elements.push(texts);
    for (const text of texts) this.bytes += text.length;
    if (expiresAtMs !== 0) this.expiries.push({ field: texts[0]!, expiresAtMs });
  }

  take(hasMore: boolean): Content {
    const { type, elements, expiries, offset } = this;
    this.offset += elements.length;
    this.elements = [];
    this.expiries = [];
    this.bytes = 0;
    return { type, elements, expiries, hasMore, ...(offset > 0 ? { offset } : {}) };
  }
}
