import { byteString } from '../../base/bytes/bytes.ts';
import { typeName, type ValueType } from '../collections/value-type.ts';
import type { EntryScope } from '../entry-scope.ts';
import { NO_EXPIRY } from '../memory/cells.ts';
import type { ReplicatedState } from '../replicated-state.ts';
import { DEL, EXPIRE, EXPIRED, SET, UPDATE } from './history.ts';
import type { KeyChange } from './key-change.ts';
import {
  EVENT_BITS,
  type EventGroup,
  type EventNames,
  groupOf,
  KEYEVENT,
  KEYSPACE,
  PLAIN_EVENTS,
} from './key-events.ts';
import type { Publications } from './publications.ts';

/** The heap bytes of a pub/sub message, besides its text. */
const MESSAGE_BYTES = 128;

/** Publishes the key events (key-events.ts) and the other messages of commands. */
export class EventPublisher {
  private readonly state: ReplicatedState;
  private readonly entry: EntryScope;
  private readonly publications: Publications;
  private currentNames: EventNames = PLAIN_EVENTS;

  constructor(state: ReplicatedState, entry: EntryScope, publications: Publications) {
    this.state = state;
    this.entry = entry;
    this.publications = publications;
  }

  get names(): EventNames {
    return this.currentNames;
  }

  /** Names the key events that the following changes cause. */
  useNames(names: EventNames): void {
    this.currentNames = names;
  }

  /** Publishes the key events for one change. @param typeBefore undefined if the key didn't exist */
  notifyChange(
    { code, key, type, expiresAtMs }: KeyChange,
    typeBefore: ValueType | undefined,
  ): void {
    const { set, del } = this.names;
    if (code === EXPIRE) this.notify('g', expiresAtMs === NO_EXPIRY ? 'persist' : 'expire', key);
    else if (code === EXPIRED) this.notify('x', 'expired', key);
    else if (code === DEL && del !== null) this.notify('g', del, key);
    else if (code === SET || code === UPDATE) {
      const isNew = typeBefore === undefined && (set !== null || this.areComplete);
      if (isNew) this.notify('n', 'new', key);
      if (set === 'set') this.notifyOverwritten(key, typeBefore, type);
      if (set !== null) this.notify(groupOf(type), set, key);
    }
  }

  /** Whether key events are enabled, and the feature level allows the events that older builds omit. */
  get areComplete(): boolean {
    return this.state.parts.keyEvents !== 0 && this.state.rules.completeKeyEvents;
  }

  /**
   * Publishes the key events for replacing a key's whole value.
   * @param before the type of the old value; undefined if the key is new
   */
  notifyOverwritten(key: Uint8Array, before: ValueType | undefined, after: ValueType): void {
    if (before === undefined) return;
    this.notify('o', 'overwritten', key);
    if (typeName(before) !== typeName(after)) this.notify('c', 'type_changed', key);
  }

  /** Publishes an event of a key, if the cluster is set to do so. */
  notify(group: EventGroup, event: string, key: Uint8Array): void {
    const { keyEvents } = this.state.parts;
    if ((keyEvents & EVENT_BITS[group]) === 0) return;
    const name = byteString(key);
    const { database } = this.entry;
    if ((keyEvents & KEYSPACE) !== 0) this.sendMessage(`__keyspace@${database}__:${name}`, event);
    if ((keyEvents & KEYEVENT) !== 0) this.sendMessage(`__keyevent@${database}__:${event}`, name);
  }

  /** Sends a message to this node's subscribers when the entry ends, unless the command is undone. */
  sendMessage(channel: string, text: string, isSharded = false): void {
    this.entry.hold(MESSAGE_BYTES + channel.length + text.length);
    this.publications.add(channel, text, isSharded);
  }
}
