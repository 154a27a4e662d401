import type {
  Bytes,
  Check,
  Command,
  Conflict,
  Edit,
  JobEdit,
  JobStage,
  KeyType,
  Row,
} from './messages.ts';

/**
 * What the visitor can change, as forms and the commands that they send. An edit checks that the element
 * is still what the page has shown, and it keeps the TTL of the key and of a hash's field.
 */

export interface Field {
  readonly label: string;
  readonly value: Bytes;
  /** The kind of input. A `value` can have several lines. A `value` or `name` can be typed as text or
   *  hex. */
  readonly kind: 'name' | 'value' | 'number';
  readonly hint?: string;
}

type Verb =
  'Save' | 'Overwrite' | 'Create again' | 'Add' | 'Rename' | 'Delete' | 'Acknowledge' | 'Retry';

/** Why an edit wasn't saved, and how the visitor can go on. */
export interface Failure {
  readonly text: string;
  /** The newer value that another client has written. */
  readonly found?: Bytes;
  /** The form that takes over the input. It is `same` if other input helps, and null if nothing does. */
  readonly next: Form | 'same' | null;
}

/** What the forms for an element of a list need, because an index doesn't identify an element. */
export interface ListState {
  /** The revision of the list when its rows were read. */
  readonly revision: number | null;
  /** Input that was refused because the list had changed, by the element that it was to replace. */
  readonly drafts: Map<Bytes, Bytes>;
}

export interface Form {
  readonly title: string;
  /** The key or the element that the form is about. */
  readonly subject: Bytes;
  readonly fields: readonly Field[];
  /** The text of the button that submits the form. */
  readonly verb: Verb;
  /**
   * Explains a failed check of the edit. Without this method, the visitor reads that the data has
   * changed.
   * @param values the input that was refused
   */
  explain?(conflict: Conflict, values: readonly Bytes[]): Failure;
  /** A group of fields that the visitor can add to the form again and again. */
  readonly repeated?: readonly Field[];
  /**
   * Builds the edit from the form's input.
   * @param values one for each field
   * @throws Error if a value is invalid
   */
  edit(values: readonly Bytes[]): Edit | JobEdit;
}

const field = (label: string, kind: Field['kind'], value: Bytes = ''): Field => ({
  label,
  kind,
  value,
});
const check = (expected: Bytes | null, ...command: Command): Check => ({ command, expected });
const hasType = (key: Bytes, type: KeyType | 'none'): Check => check(type, 'TYPE', key);
const refused = (what: string): string =>
  `Another client has ${what} meanwhile, so nothing was saved.`;
export const CHANGED: Failure = { text: refused('changed or deleted this'), next: null };
const KEY_IS_GONE: Failure = { text: 'The key was deleted meanwhile.', next: null };
const NAME_IS_TAKEN: Failure = { text: 'A key with this name exists already.', next: 'same' };
const LIST_HAS_CHANGED = `${refused('changed the list')} Its elements may have moved: choose the element again.`;
const existsAlready = (noun: string): Failure => ({
  text: `This ${noun} exists already.`,
  next: 'same',
});

interface Addition {
  readonly noun: string;
  readonly fields: readonly Field[];
  /** A check that the element is new, where the command would replace or ignore an existing one. */
  readonly isNew?: (key: Bytes, name: Bytes) => Check;
  command(key: Bytes, values: readonly Bytes[]): Command;
}

const PAIR = [field('Field', 'name'), field('Value', 'value')];

export const ADDITIONS: Readonly<Record<KeyType, Addition>> = {
  string: {
    noun: 'value',
    fields: [field('Value', 'value')],
    command: (key, values) => ['SET', key, ...values],
  },
  hash: {
    noun: 'field',
    fields: PAIR,
    isNew: (key, name) => check('0', 'HEXISTS', key, name),
    command: (key, values) => ['HSET', key, ...values],
  },
  list: {
    noun: 'element',
    fields: [{ ...field('Element', 'value'), hint: 'It is added at the end of the list.' }],
    command: (key, values) => ['RPUSH', key, ...values],
  },
  set: {
    noun: 'member',
    fields: [field('Member', 'value')],
    isNew: (key, name) => check('0', 'SISMEMBER', key, name),
    command: (key, values) => ['SADD', key, ...values],
  },
  zset: {
    noun: 'member',
    fields: [field('Member', 'name'), field('Score', 'number', '0')],
    isNew: (key, name) => check(null, 'ZSCORE', key, name),
    command: (key, [member, score]) => ['ZADD', key, score!, member!],
  },
  stream: {
    noun: 'entry',
    fields: PAIR,
    command: (key, values) => ['XADD', key, '*', ...values],
  },
};

export function addElement(key: Bytes, type: KeyType): Form {
  const { command, fields, isNew, noun } = ADDITIONS[type];
  return {
    title: `New ${noun}`,
    subject: key,
    fields,
    verb: 'Add',
    explain: (conflict) => (conflict.check === 0 ? KEY_IS_GONE : existsAlready(noun)),
    repeated: type === 'stream' ? PAIR : [],
    edit: (values) => ({
      checks: [hasType(key, type), ...(isNew === undefined ? [] : [isNew(key, values[0]!)])],
      commands: [command(key, values)],
    }),
  };
}

export function addKey(type: KeyType): Form {
  const { command, fields } = ADDITIONS[type];
  return {
    title: 'New key',
    subject: '',
    fields: [field('Key', 'name'), ...fields],
    verb: 'Add',
    explain: () => NAME_IS_TAKEN,
    repeated: type === 'stream' ? PAIR : [],
    edit: ([key, ...values]) => ({
      checks: [hasType(key!, 'none')],
      commands: [command(key!, values)],
    }),
  };
}

/**
 * The checks that an element is unchanged. The entries of a stream never change. A list must be unchanged
 * as a whole, because an equal element may have moved to the same index.
 */
function isUnchanged(key: Bytes, type: KeyType, row: Row, list?: ListState): readonly Check[] {
  const [name = '', value = ''] = row.cells;
  return {
    string: [check(name, 'GET', key)],
    hash: [check(value, 'HGET', key, name)],
    list: [hasType(key, 'list'), check(String(list?.revision), 'KEYREV', key)],
    set: [check('1', 'SISMEMBER', key, name)],
    zset: [check(value, 'ZSCORE', key, name)],
    stream: [hasType(key, 'stream')],
  }[type];
}

/**
 * The form for a string or an element. After a conflict, the visitor can overwrite the newer value,
 * whatever it is by then, or create a deleted one again.
 */
export function editElement(
  key: Bytes,
  type: Exclude<KeyType, 'stream'>,
  row: Row,
  list?: ListState,
): Form {
  const [name = '', value = ''] = row.cells;
  const draft = list?.drafts.get(value);
  const forms: Record<typeof type, readonly [Field, Bytes, (next: Bytes) => Command[]]> = {
    string: [field('Value', 'value', name), key, (next) => [['SET', key, next, 'KEEPTTL']]],
    hash: [
      field('Value', 'value', value),
      name,
      (next) => [['HSETEX', key, 'KEEPTTL', 'FIELDS', '1', name, next]],
    ],
    list: [
      draft === undefined
        ? field('Element', 'value', value)
        : { ...field('Element', 'value', draft), hint: 'This is your input that wasn’t saved.' },
      `${key} [${name}]`,
      (next) => [['LSET', key, name, next]],
    ],
    // Adding comes first, because a set that becomes empty is deleted and loses its TTL.
    set: [
      field('Member', 'value', name),
      key,
      (next) => [['SADD', key, next], ...(next === name ? [] : [['SREM', key, name]])],
    ],
    zset: [field('Score', 'number', value), name, (next) => [['ZADD', key, next, name]]],
  };
  const [shown, subject, commandsFor] = forms[type];
  const { command, isNew, noun } = ADDITIONS[type];
  const common = { title: `Edit ${shown.label.toLowerCase()}`, subject, fields: [shown] };
  const changed = (): Failure => ({ text: refused('changed this'), next: overwrite });
  const deleted = (): Failure => ({
    text: `${refused('deleted this')} You can create it again, without its former TTL.`,
    next: create,
  });

  const overwrite: Form = {
    ...common,
    verb: 'Overwrite',
    explain: ({ found }) => (found === 'none' || found === '0' ? deleted() : CHANGED),
    edit: ([next]) => ({
      checks: [type === 'hash' ? check('1', 'HEXISTS', key, name) : hasType(key, type)],
      commands: commandsFor(next!),
    }),
  };
  const create: Form = {
    ...common,
    verb: 'Create again',
    explain: () => (type === 'set' ? existsAlready(noun) : type === 'list' ? CHANGED : changed()),
    edit([next]) {
      const values = type === 'hash' || type === 'zset' ? [name, next!] : [next!];
      const checks = [isNew?.(key, values[0]!) ?? hasType(key, 'none')];
      return { checks, commands: [command(key, values)] };
    },
  };
  return {
    ...common,
    verb: 'Save',
    explain({ check: failed, found }, [next]) {
      if (type === 'set') return failed === 0 ? deleted() : existsAlready(noun);
      if (type !== 'list') return found === null ? deleted() : { ...changed(), found };
      if (failed === 0) return found === 'none' ? deleted() : CHANGED;
      list?.drafts.set(value, next!);
      return { text: `${LIST_HAS_CHANGED} Your input is kept.`, next: null };
    },
    edit([next]) {
      list?.drafts.delete(value);
      // Without this check, renaming a member to an existing one would merge the two.
      const isFree = type === 'set' && next !== name ? [isNew!(key, next!)] : [];
      const checks = [...isUnchanged(key, type, row, list), ...isFree];
      return { checks, commands: commandsFor(next!) };
    },
  };
}

const confirmation = (title: string, subject: Bytes, edit: Edit | JobEdit): Form => ({
  title,
  subject,
  fields: [],
  verb: 'Delete',
  edit: () => edit,
});

export function deleteElement(
  key: Bytes,
  type: Exclude<KeyType, 'string'>,
  row: Row,
  list?: ListState,
): Form {
  const [name = '', value = ''] = row.cells;
  // No command removes a list element by its index, so it is first set to a unique value, then removed.
  const mark = `deleted ${crypto.getRandomValues(new Uint32Array(4)).join(' ')}`;
  const commands = {
    hash: [['HDEL', key, name]],
    list: [
      ['LSET', key, name, mark],
      ['LREM', key, '1', mark],
    ],
    set: [['SREM', key, name]],
    zset: [['ZREM', key, name]],
    stream: [['XDEL', key, name]],
  }[type];
  const edit = { checks: isUnchanged(key, type, row, list), commands };
  const title = `Delete this ${ADDITIONS[type].noun}?`;
  if (type !== 'list') return confirmation(title, name, edit);
  const explain = (conflict: Conflict): Failure =>
    conflict.check === 0 ? KEY_IS_GONE : { text: LIST_HAS_CHANGED, next: null };
  return { ...confirmation(title, value, edit), explain };
}

export const deleteKey = (key: Bytes, type: KeyType): Form =>
  confirmation('Delete this key?', key, { checks: [hasType(key, type)], commands: [['DEL', key]] });

export const renameKey = (key: Bytes, type: KeyType): Form => ({
  title: 'Rename key',
  subject: key,
  fields: [field('New name', 'name', key)],
  verb: 'Rename',
  explain: (conflict) => (conflict.check === 0 ? KEY_IS_GONE : NAME_IS_TAKEN),
  edit: ([name]) => ({
    checks: [hasType(key, type), hasType(name!, 'none')],
    commands: [['RENAMENX', key, name!]],
  }),
});

export const editTtl = (key: Bytes, type: KeyType, ttlMs: number | null): Form => ({
  title: 'Set TTL',
  subject: key,
  fields: [
    {
      ...field('Seconds', 'number', ttlMs === null ? '' : String(Math.ceil(ttlMs / 1000))),
      hint: 'Leave it empty for a key that never expires.',
    },
  ],
  verb: 'Save',
  explain: () => KEY_IS_GONE,
  edit([seconds = '']) {
    // A TTL of 0 or less is refused, because EXPIRE would delete the key at once.
    if (!/^([1-9]\d*)?$/.test(seconds)) throw new Error('The TTL must be a whole number above 0.');
    const command = seconds === '' ? ['PERSIST', key] : ['EXPIRE', key, seconds];
    return { checks: [hasType(key, type)], commands: [command] };
  },
});

export const addGroup = (key: Bytes): Form => ({
  title: 'New group',
  subject: key,
  fields: [
    field('Name', 'name'),
    {
      ...field('Start after', 'number', '$'),
      hint: '$ is the newest entry, and 0 reads all entries.',
    },
  ],
  verb: 'Add',
  edit: (values) => ({ checks: [], commands: [['XGROUP', 'CREATE', key, ...values]] }),
});

export const deleteGroup = (key: Bytes, group: Bytes): Form =>
  confirmation('Delete this group?', group, {
    checks: [],
    commands: [['XGROUP', 'DESTROY', key, group]],
  });

export const acknowledge = (key: Bytes, group: Bytes, id: string): Form => ({
  ...confirmation('Acknowledge this entry?', id, {
    checks: [],
    commands: [['XACK', key, group, id]],
  }),
  verb: 'Acknowledge',
});

export const retryJob = (queue: Bytes, id: Bytes): Form => ({
  ...confirmation('Run this job again?', id, { queue, id, stage: 'failed', action: 'retry' }),
  verb: 'Retry',
  explain: () => ({
    text: 'Another client has retried or deleted this job meanwhile.',
    next: null,
  }),
});

export const deleteJob = (queue: Bytes, id: Bytes, stage: JobStage): Form => ({
  ...confirmation(`Delete this ${stage} job?`, id, { queue, id, stage, action: 'remove' }),
  explain: () => ({ text: `This job is no longer ${stage}, so nothing was deleted.`, next: null }),
});
