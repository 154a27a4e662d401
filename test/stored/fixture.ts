import { mkdirSync, readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib';
import { ROOT } from '../structure/sources.ts';

/*
 * A fixture is what one release has stored, and what that release has answered when it was asked for
 * its data. `npm run fixtures -- VERSION` makes it (making/main.ts). It is one file, compressed with
 * Brotli: a line of JSON, and then the stored files without the zeros at their ends.
 */

/** The names in an unpacked fixture, besides the data directories. */
export const BACKUP = 'data.backup';
export const ARCHIVE = 'archive';
export const EXPORT = 'export.jsonl';
export const NODES = ['n1', 'n2', 'n3'] as const;

/** Keys that begin like this expire within days. All others last for a century, or for ever. */
export const BRIEF = '~';

/** A user of every release that has users. */
export const USER = { name: 'ann', password: 'the password of ann' } as const;

/** A read, and the release's reply in RESP2. The texts have one character for each byte. */
export interface Answer {
  readonly database: number;
  readonly request: readonly string[];
  readonly reply: string;
}

export interface Fixture {
  readonly answers: readonly Answer[];
  /** The settings of the cluster, as CONFIG GET has shown them. */
  readonly settings: Readonly<Record<string, string>>;
}

interface Header extends Fixture {
  readonly files: readonly { path: string; length: number; packedLength: number }[];
}

export const pathOf = (version: string): string =>
  join(ROOT, 'test', 'stored', 'releases', `${version}.br`);

export const isLasting = ({ request }: Answer): boolean =>
  !request.some((word) => word.startsWith(BRIEF));

/** @param contents the stored files by their paths */
export function pack(fixture: Fixture, contents: ReadonlyMap<string, Buffer>): Buffer {
  const files = [...contents].map(([path, bytes]) => {
    const packedLength = bytes.findLastIndex((byte) => byte !== 0) + 1;
    return { path, length: bytes.length, packedLength };
  });
  const header = Buffer.from(`${JSON.stringify({ ...fixture, files } satisfies Header)}\n`);
  const parts = files.map(({ path, packedLength }) =>
    contents.get(path)!.subarray(0, packedLength),
  );
  const params = { [constants.BROTLI_PARAM_QUALITY]: 9, [constants.BROTLI_PARAM_LGWIN]: 24 };
  return brotliCompressSync(Buffer.concat([header, ...parts]), { params });
}

/** Writes the files of a release into a directory. */
export function unpack(version: string, directory: string): Fixture {
  const bytes = brotliDecompressSync(readFileSync(pathOf(version)));
  let at = bytes.indexOf('\n') + 1;
  const { files, ...fixture }: Header = JSON.parse(bytes.toString('utf8', 0, at));
  for (const { path, length, packedLength } of files) {
    const file = join(directory, path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, bytes.subarray(at, (at += packedLength)));
    truncateSync(file, length);
  }
  return fixture;
}
