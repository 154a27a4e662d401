/** A part in double quotes, within which a backslash escapes the next character. */
const QUOTED = /"((?:\\.|[^"\\])*)"/gs;
const WORD = new RegExp(`(?:${QUOTED.source}|[^\\s"])+`, 'gs');

/** The flags that Node.js has got for this process, from NODE_OPTIONS and from its command line. */
export function nodeFlags(): readonly string[] {
  const words = process.env['NODE_OPTIONS']?.match(WORD) ?? [];
  const unquoted = (_: string, text: string) => text.replace(/\\(.)/gs, '$1');
  return [...words.map((word) => word.replace(QUOTED, unquoted)), ...process.execArgv];
}
