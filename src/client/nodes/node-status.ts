import { utf8Decode } from '../../base/utf8.ts';

/** The reply to STATUS: its fields by their names. Older nodes have fewer, and newer ones more. */
export class NodeStatus {
  private readonly fields: ReadonlyMap<string, unknown>;

  constructor(fields: object) {
    this.fields = new Map(Object.entries(fields));
  }

  /** Parses a reply to STATUS. @throws SyntaxError or TypeError if it isn't the reply of a node */
  static read(reply: Uint8Array): NodeStatus {
    return new NodeStatus(JSON.parse(utf8Decode(reply)));
  }

  /** The text in a field; null if the field is missing or empty. */
  text(name: string): string | null {
    const value = this.fields.get(name);
    return typeof value === 'string' && value !== '' ? value : null;
  }

  count(name: string): number | null {
    const value = this.fields.get(name);
    return typeof value === 'number' ? value : null;
  }

  flag(name: string): boolean | null {
    const value = this.fields.get(name);
    return typeof value === 'boolean' ? value : null;
  }

  /** The objects in a field that holds a list. */
  list(name: string): readonly NodeStatus[] {
    const value = this.fields.get(name);
    return Array.isArray(value) ? value.map((item) => new NodeStatus(item)) : [];
  }

  /** The texts in a field that holds a list. */
  texts(name: string): readonly string[] | null {
    const value = this.fields.get(name);
    return Array.isArray(value) ? value.filter((item) => typeof item === 'string') : null;
  }

  object(name: string): NodeStatus | null {
    const value = this.fields.get(name);
    return typeof value === 'object' && value !== null ? new NodeStatus(value) : null;
  }
}
