import type { Bytes, Check, Command, Edit, JobEdit, KeyType, Row } from './messages.ts';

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

export interface Form {
  readonly title: string;
  /** The key or the element that the form is about. */
  readonly subject: Bytes;
  readonly fields: readonly Field[];
  /** The text of the button that submits the form. */
  readonly verb: 'Save' | 'Add' | 'Rename' | 'Delete' | 'Acknowledge' | 'Retry';
  /** The message to show for each check of the edit if it fails. The default says that the data has
   *  changed. */
  readonly conflicts?: readonly string[];
  /** Whether the visitor may overwrite the newer value after a conflict. Such an edit has only one
   *  check. */
  readonly canOverwrite?: boolean;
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
const KEY_IS_GONE = 'The key was deleted meanwhile.';
const NAME_IS_TAKEN = 'A key with this name exists already.';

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
    conflicts: [KEY_IS_GONE, `This ${noun} exists already.`],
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
    conflicts: [NAME_IS_TAKEN],
    repeated: type === 'stream' ? PAIR : [],
    edit: ([key, ...values]) => ({
      checks: [hasType(key!, 'none')],
      commands: [command(key!, values)],
    }),
  };
}

/** The check that an element is unchanged. The entries of a stream never change. */
function isUnchanged(key: Bytes, type: KeyType, { cells: [name = '', value = ''] }: Row): Check {
  return {
    string: check(name, 'GET', key),
    hash: check(value, 'HGET', key, name),
    list: check(value, 'LINDEX', key, name),
    set: check('1', 'SISMEMBER', key, name),
    zset: check(value, 'ZSCORE', key, name),
    stream: hasType(key, 'stream'),
  }[type];
}

export function editElement(key: Bytes, type: Exclude<KeyType, 'stream'>, row: Row): Form {
  const [name = '', value = ''] = row.cells;
  const forms: Record<typeof type, readonly [Field, Bytes, (next: Bytes) => Command[]]> = {
    string: [field('Value', 'value', name), key, (next) => [['SET', key, next, 'KEEPTTL']]],
    hash: [
      field('Value', 'value', value),
      name,
      (next) => [['HSETEX', key, 'KEEPTTL', 'FIELDS', '1', name, next]],
    ],
    list: [
      field('Element', 'value', value),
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
  return {
    title: `Edit ${shown.label.toLowerCase()}`,
    subject,
    fields: [shown],
    verb: 'Save',
    // A list can't be overwritten after a conflict, as the index may now belong to a different element.
    canOverwrite: type !== 'list' && type !== 'set',
    edit: ([next]) => ({ checks: [isUnchanged(key, type, row)], commands: commandsFor(next!) }),
  };
}

const confirmation = (title: string, subject: Bytes, edit: Edit | JobEdit): Form => ({
  title,
  subject,
  fields: [],
  verb: 'Delete',
  edit: () => edit,
});

export function deleteElement(key: Bytes, type: Exclude<KeyType, 'string'>, row: Row): Form {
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
  const edit = { checks: [isUnchanged(key, type, row)], commands };
  return confirmation(`Delete this ${ADDITIONS[type].noun}?`, type === 'list' ? value : name, edit);
}

export const deleteKey = (key: Bytes, type: KeyType): Form =>
  confirmation('Delete this key?', key, { checks: [hasType(key, type)], commands: [['DEL', key]] });

export const renameKey = (key: Bytes, type: KeyType): Form => ({
  title: 'Rename key',
  subject: key,
  fields: [field('New name', 'name', key)],
  verb: 'Rename',
  conflicts: [KEY_IS_GONE, NAME_IS_TAKEN],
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
  conflicts: [KEY_IS_GONE],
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
  ...confirmation('Run this job again?', id, { queue, id, action: 'retry' }),
  verb: 'Retry',
  conflicts: ['Another client has retried or deleted this job meanwhile.'],
});

export const deleteJob = (queue: Bytes, id: Bytes): Form =>
  confirmation('Delete this job?', id, { queue, id, action: 'remove' });
