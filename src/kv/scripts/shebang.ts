/** What the first line of a script says about it: `#!lua flags=no-writes,allow-oom`. */
export interface ScriptFlags {
  readonly 'no-writes': boolean;
  readonly 'allow-oom': boolean;
}

export interface Shebang {
  /** The flags in the script's `#!lua` line. Null if it has no such line; its commands are then checked
   *  one by one. */
  readonly flags: ScriptFlags | null;
  /** The source with its `#!lua` line blanked, so that the other lines keep their numbers. */
  readonly source: string;
}

const START = '#!';
const ENGINE = '#!lua';
const OPTION = 'flags=';
/** Redis's flags. The last three have no effect, because every node has all keys. */
const FLAGS = ['no-writes', 'allow-oom', 'allow-stale', 'no-cluster', 'allow-cross-slot-keys'];

/** Parses the optional `#!lua` line of a script. @returns Redis's error text if the line is invalid */
export function readShebang(source: string): Shebang | string {
  if (!source.startsWith(START)) return { flags: null, source };
  const end = source.indexOf('\n');
  if (end < 0) return 'Invalid script shebang';
  const [engine, ...options] = source.slice(0, end).split(/[ \t\r\0]+/);
  if (engine !== ENGINE) return `Unexpected engine in script shebang: ${engine}`;
  const flags = new Set<string>();
  for (const option of options) {
    if (option === '') continue;
    if (!option.startsWith(OPTION)) return `Unknown lua shebang option: ${option}`;
    const names = option.slice(OPTION.length);
    for (const name of names === '' ? [] : names.split(',')) {
      if (!FLAGS.includes(name)) return `Unexpected flag in script shebang: ${name}`;
      flags.add(name);
    }
  }
  const has = (name: keyof ScriptFlags) => flags.has(name);
  return {
    flags: { 'no-writes': has('no-writes'), 'allow-oom': has('allow-oom') },
    source: source.slice(end),
  };
}
