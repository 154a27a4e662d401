import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { page } from './documents.ts';
import { type Import, importsOf, layerOf, ROOT, type SourceFile, sourcesBelow } from './sources.ts';

const sources = sourcesBelow('src');

const NODE = [
  'base',
  'platform',
  'ledger',
  'raft',
  'storage',
  'kv',
  'protocol',
  'replica',
  'service',
];
const HOSTS = ['nodejs', 'interchange', 'server', 'api', 'cli'];

/** What each layer may import, types included. */
const arrows: Record<string, readonly string[]> = {
  base: [],
  platform: ['base'],
  ledger: ['base', 'platform'],
  raft: ['base'],
  storage: ['base', 'platform'],
  lua: ['base'],
  kv: ['base', 'lua'],
  protocol: ['base', 'ledger', 'kv', 'platform', 'raft'],
  replica: ['base', 'ledger', 'platform', 'raft', 'storage', 'kv', 'protocol'],
  service: ['base', 'ledger', 'platform', 'raft', 'storage', 'kv', 'protocol', 'replica'],
  client: ['base', 'protocol', 'platform'],
  gateway: ['base', 'ledger', 'platform', 'kv', 'protocol', 'client'],
  backup: ['base', 'ledger', 'platform', 'raft', 'storage', 'kv', 'protocol', 'replica', 'client'],
  sim: [...NODE, 'client', 'gateway', 'backup'],
  // In the browser. The HTTP server delivers it.
  page: ['protocol'],
  playground: [...NODE, 'client', 'sim'],
  // In the browser. Its worker runs the playground.
  'playground-page': ['playground', 'page'],
  // Only these may use Node.js.
  nodejs: ['base', 'ledger', 'platform', 'protocol', 'client'],
  interchange: ['base', 'platform', 'kv', 'protocol', 'client', 'nodejs'],
  server: [...NODE, 'client', 'gateway', 'page', 'nodejs'],
  api: ['base', 'platform', 'protocol', 'client', 'sim', 'nodejs', 'server'],
  cli: [
    ...NODE,
    'client',
    'backup',
    'sim',
    'page',
    'playground',
    'nodejs',
    'interchange',
    'server',
    'api',
  ],
};

const BROWSERS = ['page', 'playground-page'];
const isPortable = ({ path }: SourceFile) => !HOSTS.includes(layerOf(path));

function mayImport(from: string, to: string): boolean {
  const layer = layerOf(from);
  return to === layer || arrows[layer]!.includes(to);
}

/** Files that import each other can be understood only together. */
const CIRCLE_MAX = 10;

/** Groups of files in which each one reaches all others by its imports (Tarjan's algorithm). */
function circlesOf(imports: readonly Import[]): string[][] {
  const graph = new Map<string, string[]>();
  for (const { from, target } of imports) graph.set(from, [...(graph.get(from) ?? []), target]);
  const numbers = new Map<string, number>();
  const stack: string[] = [];
  const circles: string[][] = [];
  /** @returns the lowest number on the stack that the file reaches */
  const visit = (file: string): number => {
    const number = numbers.size;
    numbers.set(file, number);
    stack.push(file);
    let lowest = number;
    for (const next of graph.get(file) ?? []) {
      if (!numbers.has(next)) lowest = Math.min(lowest, visit(next));
      else if (stack.includes(next)) lowest = Math.min(lowest, numbers.get(next)!);
    }
    if (lowest === number) circles.push(stack.splice(stack.indexOf(file)));
    return lowest;
  };
  for (const file of graph.keys()) if (!numbers.has(file)) visit(file);
  return circles;
}

describe('the layers of src/', () => {
  it('are those of the design', () => {
    for (const { path } of sources) assert.ok(Object.hasOwn(arrows, layerOf(path)), path);
    assert.ok(sources.length > 20, 'the test sees the sources');
  });

  it('import only what their arrows allow', () => {
    const wrong = sources
      .flatMap(importsOf)
      .filter(({ target }) => target.startsWith('src/'))
      .filter(({ from, target }) => !mayImport(from, layerOf(target)))
      .map(({ from, target }) => `${from} imports ${target}`);
    assert.deepEqual(wrong, []);
  });

  it('name no package, and node: only in nodejs/ and later layers', () => {
    const wrong = sources
      .flatMap(importsOf)
      .filter(({ target }) => !target.startsWith('src/'))
      .filter(({ from, target }) => !target.startsWith('node:') || !HOSTS.includes(layerOf(from)))
      .map(({ from, target }) => `${from} imports ${target}`);
    assert.deepEqual(wrong, []);
  });

  it('leave the code of the nodes out of the client library', () => {
    const imports = sources.flatMap(importsOf).filter(({ isType }) => !isType);
    const reached = new Set(['src/api/index.ts']);
    for (const file of reached) {
      for (const { from, target } of imports) if (from === file) reached.add(target);
    }
    const nodes = /^src\/(raft|replica|service|storage|lua|kv|protocol\/commands)\b/;
    const shared = /^src\/kv\/commands\/(errors|keywords)\./;
    assert.deepEqual(
      [...reached].filter((file) => nodes.test(file) && !shared.test(file)),
      [],
    );
    assert.ok(reached.has('src/client/calls/call.ts'));
  });

  it('have no cycle between files that are more than types', () => {
    const graph = new Map<string, string[]>();
    for (const { from, target, isType } of sources.flatMap(importsOf)) {
      if (!isType) graph.set(from, [...(graph.get(from) ?? []), target]);
    }
    const done = new Set<string>();
    const visit = (file: string, path: readonly string[]) => {
      assert.ok(!path.includes(file), [...path, file].join(' -> '));
      if (done.has(file)) return;
      for (const next of graph.get(file) ?? []) visit(next, [...path, file]);
      done.add(file);
    };
    for (const file of graph.keys()) visit(file, []);
  });

  it('have no large circle of files that know each other, types included', () => {
    const largest = circlesOf(sources.flatMap(importsOf)).sort((a, b) => b.length - a.length)[0]!;
    assert.ok(largest.length <= CIRCLE_MAX, largest.join('\n'));
  });
});

describe('the folders of the client library', () => {
  /** From the bottom up. All other files make up the low-level client, which is below them. */
  const folders = [
    'context',
    'messages',
    'values',
    'lock',
    'transactions',
    'collections',
    'jobs',
    'database',
  ];
  const heightOf = (path: string) => folders.indexOf(path.split('/')[2]!);

  it('import only from folders below them, types included', () => {
    const imports = sources
      .flatMap(importsOf)
      .filter(({ from, target }) => layerOf(from) === 'client' && layerOf(target) === 'client');
    assert.equal(new Set(imports.map(({ from }) => heightOf(from))).size, folders.length + 1);
    const wrong = imports
      .filter(({ from, target }) => heightOf(target) > heightOf(from))
      .map(({ from, target }) => `${from} imports ${target}`);
    assert.deepEqual(wrong, []);
  });
});

/**
 * Tests the order inside a layer.
 * @param parts its folders from the bottom up. The files directly in it need a place only if one has.
 * @param exceptions the imports that point upwards
 */
function haveOrder(layer: string, parts: readonly string[], exceptions: readonly string[]): void {
  const part = parts.some((name) => name.endsWith('.ts')) ? '[\\w-]+(?:/|\\.ts)' : '[\\w-]+/';
  const partOf = (path: string) => new RegExp(`^src/${layer}/(${part})`).exec(path)?.[1];
  const heightOf = (path: string) => parts.indexOf(partOf(path)!);

  it('all have a place in the order', () => {
    const found = new Set(sources.flatMap(({ path }) => partOf(path) ?? []));
    assert.deepEqual([...found].sort(), parts.toSorted());
  });

  it('are in that order in src/README.md', () => {
    const cells = page('src/README.md')
      .text.match(/^\| `[^|]+/gm)!
      .join();
    const names = cells.matchAll(new RegExp(`\`${layer}/(${part})\``, 'g'));
    assert.deepEqual(
      [...names].map(([, name]) => name),
      parts,
    );
  });

  it('import only from those below them, types included, apart from the exceptions', () => {
    const upwards = sources
      .flatMap(importsOf)
      .filter(({ from, target }) => partOf(from) !== undefined && partOf(target) !== undefined)
      .filter(({ from, target }) => heightOf(target) > heightOf(from))
      .map(({ from, target }) => `${from} imports ${target}`.replaceAll(`src/${layer}/`, ''));
    assert.deepEqual([...new Set(upwards)].sort(), exceptions);
  });
}

describe('the folders of service/', () => {
  /** From the bottom up. The files directly in service/ put them together, or hold their settings. */
  const folders = [
    'timing',
    'gateway',
    'requests',
    'load',
    'prefixes',
    'members',
    'unserved',
    'forwarding',
    'messages',
    'backups',
    'sentinel',
    'access',
    'changes',
    'caller',
    'waiting',
    'commands',
    'connections',
  ];
  /** The imports that point upwards. This list may only shrink. */
  const exceptions = [
    'caller/client.ts imports waiting/waiting-commands.ts',
    'load/measured-client.ts imports caller/client-activity.ts',
    'requests/new-request.ts imports caller/client.ts',
    'requests/read-level.ts imports caller/client.ts',
    'requests/redirects.ts imports members/cluster-details.ts',
    'requests/request.ts imports forwarding/session-slot.ts',
    'requests/request.ts imports load/measured-client.ts',
    'requests/route.ts imports caller/client.ts',
    'requests/router.ts imports forwarding/forwarder.ts',
    'requests/router.ts imports unserved/outages.ts',
    'timing/command-trace.ts imports requests/request.ts',
    'timing/slow-log.ts imports load/measurements.ts',
    'timing/slow-log.ts imports requests/request.ts',
  ];
  haveOrder(
    'service',
    folders.map((folder) => `${folder}/`),
    exceptions,
  );
});

describe('the parts of replica/', () => {
  /** From the bottom up. */
  const parts = [
    'failure.ts',
    'probe.ts',
    'directory-claim.ts',
    'options.ts',
    'turns.ts',
    'member-readings.ts',
    'level-steps.ts',
    'space/',
    'service.ts',
    'reports/',
    'node-view.ts',
    'peers/',
    'start/',
    'view/',
    'applying/',
    'replica-context.ts',
    'time/',
    'snapshots/',
    'checks/',
    'lateness/',
    'driver/',
    'running/',
    'replica.ts',
  ];
  haveOrder('replica', parts, []);
});

describe('a portable layer', () => {
  // What the language itself offers. A host's globals (`process`, `Buffer`, `setTimeout`, …) don't
  // exist for the compiler: see below.
  const forbidden = ['Date', 'Math.random', 'WeakRef', 'FinalizationRegistry', 'globalThis'];

  it('names no clock and no chance', () => {
    const word = new RegExp(
      `(?<![\\w.]|typeof )(${forbidden.map((name) => name.replace('.', '\\.')).join('|')})\\b(?!['"]?\\s*\\??:)`,
    );
    const wrong = sources
      .filter(isPortable)
      .filter(({ path }) => !BROWSERS.includes(layerOf(path)))
      .map(({ path, code }) => ({ path, match: word.exec(code) }))
      .filter(({ match }) => match !== null)
      .map(({ path, match }) => `${path}: ${match![1]}`);
    assert.deepEqual(wrong, []);
  });

  it('is compiled without a host', () => {
    const hosts = [...HOSTS, ...BROWSERS];
    for (const layer of Object.keys(arrows).filter((name) => !hosts.includes(name))) {
      const file = join(ROOT, 'src', layer, 'tsconfig.json');
      const { types, lib } = JSON.parse(readFileSync(file, 'utf8')).compilerOptions;
      assert.deepEqual(types, [], file);
      // Symbol.asyncDispose is all that the client needs beyond the language (`await using`).
      const expected = layer === 'client' ? ['es2025', 'esnext.disposable'] : ['es2025'];
      assert.deepEqual(lib, expected, file);
    }
  });

  it('references what it may import, and no more', () => {
    for (const [layer, others] of Object.entries(arrows)) {
      const file = join(ROOT, 'src', layer, 'tsconfig.json');
      const { references } = JSON.parse(readFileSync(file, 'utf8'));
      const named = references.map(({ path }: { path: string }) => path.replace('../', ''));
      // The protocol uses types of kv, so TypeScript needs a reference to both.
      const indirect = layer === 'client' ? ['kv'] : [];
      assert.deepEqual(
        named.sort(),
        [...others, ...indirect].filter((name) => name !== layer).sort(),
        file,
      );
    }
  });
});

describe('a module', () => {
  const all = [...sources, ...['bench', 'test'].flatMap(sourcesBelow)];

  it('has no default export', () => {
    const wrong = all.filter(({ code }) => /\bexport\s+default\b/.test(code));
    assert.deepEqual(
      wrong.map(({ path }) => path),
      [],
    );
  });

  it('is not a barrel', () => {
    const wrong = sources.filter(({ code }) => {
      const rest = code.replace(/(?:^|\n)\s*(?:import|export)[^;]*?\bfrom\s*''\s*;/g, '');
      return rest.trim() === '';
    });
    assert.deepEqual(
      wrong.map(({ path }) => path),
      [],
    );
  });

  it('is imported by its file name, .ts included', () => {
    const wrong = all
      .flatMap(importsOf)
      .filter(({ target }) => /^(src|bench|test)\//.test(target) && !target.endsWith('.ts'))
      .map(({ from, target }) => `${from} imports ${target}`);
    assert.deepEqual(wrong, []);
  });

  it('fits a reader', () => {
    // The aim is 400 lines, tests 800, of 100 columns. These are its ratchet: what has
    // grown beyond them has to be split. They may be lowered, and never raised.
    const linesMax = (path: string) => (path.startsWith('test/') ? 800 : 600);
    const columnsMax = 106;
    const wrong: string[] = [];
    for (const { path, text } of all) {
      const lines = text.split('\n');
      if (lines.length - 1 > linesMax(path)) wrong.push(`${path}: ${lines.length - 1} lines`);
      // A text that can't be broken may stick out: an address, a message.
      const long = lines.findIndex((line) => [...line].length > columnsMax && !/['"`]/.test(line));
      if (long >= 0) wrong.push(`${path}:${long + 1} is longer than ${columnsMax} columns`);
    }
    assert.deepEqual(wrong, []);
  });
});
