import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import type { TestContext } from 'node:test';

/** The files below a folder, by their relative paths. */
export type Tree = ReadonlyMap<string, Buffer>;

interface Name {
  readonly name: string;
  readonly inode: number;
  readonly isFolder: boolean;
}

const CHANGES = [
  'writeSync',
  'ftruncateSync',
  'mkdirSync',
  'linkSync',
  'renameSync',
  'unlinkSync',
  'rmSync',
] as const;

/** Watches node:fs, to know what a power cut would leave of a real folder that is empty at first. */
export class SyncedTree {
  /** Called after each operation that changes or syncs anything. */
  onOperation = () => {};
  private readonly root: string;
  private readonly contents = new Map<number, Buffer>();
  private readonly folders = new Map<number, readonly Name[]>();

  constructor(root: string, t: TestContext) {
    this.root = root;
    for (const name of [...CHANGES, 'fsyncSync', 'fdatasyncSync'] as const) {
      const real = fs[name] as (...args: unknown[]) => unknown;
      t.mock.method(fs, name, (...args: unknown[]) => {
        const result = real(...args);
        if (name.endsWith('syncSync')) this.synced(args[0] as number);
        this.onOperation();
        return result;
      });
    }
    syncBuiltinESMExports();
    t.after(() => {
      t.mock.restoreAll();
      syncBuiltinESMExports();
    });
  }

  /** The files after a power cut that loses all unsynced bytes, and keeps all unsynced names or none. */
  afterCut(names: 'kept' | 'lost'): Tree {
    const tree = new Map<string, Buffer>();
    const visit = (path: string, folder: number) => {
      const listed =
        names === 'kept' ? namesIn(join(this.root, path)) : (this.folders.get(folder) ?? []);
      for (const { name, inode, isFolder } of listed) {
        if (isFolder) visit(join(path, name), inode);
        else tree.set(join(path, name), this.contents.get(inode) ?? Buffer.alloc(0));
      }
    };
    visit('', fs.statSync(this.root).ino);
    return tree;
  }

  private synced(descriptor: number): void {
    const { ino } = fs.fstatSync(descriptor);
    const visit = (path: string, { inode, isFolder }: Omit<Name, 'name'>) => {
      if (inode !== ino)
        for (const each of isFolder ? namesIn(path) : []) visit(join(path, each.name), each);
      else if (isFolder) this.folders.set(inode, namesIn(path));
      else this.contents.set(inode, fs.readFileSync(path));
    };
    visit(this.root, { inode: fs.statSync(this.root).ino, isFolder: true });
  }
}

const namesIn = (folder: string): readonly Name[] =>
  fs.readdirSync(folder).flatMap((name) => {
    if (name.startsWith('lock')) return [];
    const stats = fs.statSync(join(folder, name));
    return { name, inode: stats.ino, isFolder: stats.isDirectory() };
  });
