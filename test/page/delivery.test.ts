import assert from 'node:assert/strict';
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { clusterPageFiles, pageFiles } from '../../src/page/delivery.ts';
import { importsOf, ROOT, sourcesBelow } from '../structure/sources.ts';

describe('the files of the page', () => {
  it('are those that its modules import', () => {
    const sources = new Map(sourcesBelow('src/page').map((source) => [source.path, source]));
    const needed = new Set<string>();
    const visit = (path: string) => {
      if (needed.has(path)) return;
      needed.add(path);
      const imports = importsOf(sources.get(path)!).filter(({ isType }) => !isType);
      for (const { target } of imports) visit(target);
    };
    visit('src/page/main.ts');
    visit('src/page/data/main.ts');
    const listed = pageFiles
      .filter(({ file }) => file.endsWith('.js'))
      .map(({ file }) => file.replace('build/', '').replace('.js', '.ts'));
    assert.deepEqual(listed.sort(), [...needed].sort());
  });

  it('are smaller than 70 KB for the cluster, and 150 KB with the data page', () => {
    const sizeOf = (files: typeof pageFiles) =>
      files.reduce((sum, { file }) => sum + statSync(join(ROOT, file)).size, 0);
    assert.ok(sizeOf(clusterPageFiles) < 70 * 1024, `${sizeOf(clusterPageFiles)} bytes`);
    assert.ok(sizeOf(pageFiles) < 150 * 1024, `${sizeOf(pageFiles)} bytes`);
  });

  it('name each other without a leading slash, so that a proxy can put them below a path', () => {
    const html = ['index', 'data']
      .map((name) => readFileSync(join(ROOT, `src/page/${name}.html`), 'utf8'))
      .join('');
    // The playground has files of its own.
    const links = [...html.matchAll(/(?:src|href)="(?!playground\/)([^"]+)"/g)];
    const names = links.map(([, name]) => `/${name}`.replace('/./', '/'));
    assert.ok(names.length > 2);
    for (const name of names)
      assert.ok(
        pageFiles.some(({ path }) => path === name),
        name,
      );
  });
});
