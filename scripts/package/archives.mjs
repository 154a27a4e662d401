// The two archive formats of a Debian package. They are written here, so that building the package needs
// neither Debian nor root, and so that the builder's umask and user don't reach the installed files.

/**
 * A file, a symbolic link, or an empty folder, whose path ends with a slash.
 * @typedef {object} Entry
 * @property {string} path relative to the archive's root
 * @property {Buffer} [content] of a file
 * @property {boolean} [isProgram] whether the file is executable
 * @property {string} [target] of a link
 */

const BLOCK = 512;
const NAME_MAX = 100;
const TYPES = { file: '0', link: '2', folder: '5', longName: 'L' };

/**
 * A tar archive in GNU's format, with the entries and all folders above them. Everything belongs to root.
 * @param {Entry[]} entries
 * @param {Date} time
 * @returns {Buffer}
 */
export function tar(entries, time) {
  const byName = new Map();
  for (const entry of entries) {
    const name = `./${entry.path}`;
    for (const { index } of name.matchAll(/\//g))
      byName.set(name.slice(0, index + 1), { type: 'folder', mode: 0o755 });
    if ('target' in entry) byName.set(name, { type: 'link', mode: 0o777, ...entry });
    if ('content' in entry)
      byName.set(name, { type: 'file', mode: entry.isProgram ? 0o755 : 0o644, ...entry });
  }
  const records = [...byName.keys()].sort().flatMap((name) => record(name, byName.get(name), time));
  return Buffer.concat([...records, Buffer.alloc(2 * BLOCK)]);
}

/**
 * @param {string} name
 * @param {{ type: keyof typeof TYPES, mode: number, content?: Buffer, target?: string }} member
 * @param {Date} time
 * @returns {Buffer[]}
 */
function record(name, { type, mode, content = Buffer.alloc(0), target = '' }, time) {
  const header = Buffer.alloc(BLOCK);
  const octal = (value, at, digits) => header.write(value.toString(8).padStart(digits, '0'), at);
  header.write(name, 0, NAME_MAX);
  octal(mode, 100, 7);
  octal(0, 108, 7);
  octal(0, 116, 7);
  octal(content.length, 124, 11);
  octal(seconds(time), 136, 11);
  // The checksum counts its own field as spaces.
  header.fill(' ', 148, 156);
  header.write(TYPES[type], 156);
  header.write(target, 157, NAME_MAX);
  header.write('ustar  ', 257);
  header.write('root', 265);
  header.write('root', 297);
  const checksum = header.reduce((sum, byte) => sum + byte, 0);
  octal(checksum, 148, 7);
  const blocks = [header, content, padding(content, BLOCK, 0)];
  if (Buffer.byteLength(name) <= NAME_MAX) return blocks;
  const longName = { type: 'longName', mode: 0o644, content: Buffer.from(`${name}\0`) };
  return [...record('././@LongLink', longName, time), ...blocks];
}

/**
 * An ar archive.
 * @param {Record<string, Buffer>} members in their order
 * @param {Date} time
 * @returns {Buffer}
 */
export function ar(members, time) {
  const field = (value, width) => String(value).padEnd(width);
  const records = Object.entries(members).flatMap(([name, content]) => {
    const owner = field(0, 6) + field(0, 6);
    const header = `${field(name, 16)}${field(seconds(time), 12)}${owner}${field(100644, 8)}${field(content.length, 10)}\`\n`;
    return [Buffer.from(header), content, padding(content, 2, '\n')];
  });
  return Buffer.concat([Buffer.from('!<arch>\n'), ...records]);
}

const seconds = (time) => Math.floor(time.getTime() / 1000);

const padding = (content, unit, fill) =>
  Buffer.alloc((unit - (content.length % unit)) % unit, fill);
