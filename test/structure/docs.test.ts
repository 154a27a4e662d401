import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, it } from 'node:test';
import { defaultLimits } from '../../src/base/limits.ts';
import { main } from '../../src/cli/main.ts';
import { ExitCode } from '../../src/nodejs/exit.ts';
import { errorCode, NOT_APPLIED_CODES, unknownOutcome } from '../../src/protocol/errors.ts';
import { slow } from '../amount.ts';
import { FakeIo } from '../cli/fake-io.ts';
import { allPages, anchorsOf, page } from './documents.ts';
import { OWN_TESTS, testOf } from './examples.ts';
import { ROOT, sourcesBelow } from './sources.ts';

/** Compares what the documentation names with the code. test/real/basic/readme.test.ts runs its
 *  examples. */

const manifest = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
const readme = page('README.md').text;

/** The first cells of the table below a heading. */
function firstColumn(text: string, heading: string): string[] {
  const section = text.slice(text.indexOf(`\n${heading}\n`) + 1).split(/\n#+ /)[0]!;
  return [...section.matchAll(/^\| (.+?) \|/gm)].map(([, cell]) => cell!).slice(1);
}

const anchorsIn = (path: string): readonly string[] => anchorsOf(page(path).text);

async function helpOf(command: string): Promise<string> {
  const io = new FakeIo();
  assert.equal(await main(['help', command], io), 0, `dkvs ${command}: ${io.stderr.text}`);
  return io.stdout.text;
}

describe('the documentation', () => {
  it('links to files and headings that exist, and that the package contains', {
    skip: slow,
  }, () => {
    const packed = (path: string) =>
      manifest.files.some((entry: string) => {
        const pattern = entry.replaceAll('.', '\\.').replaceAll(/\*\*\/\*|\*/g, '.*');
        // A link may also lead to a folder with listed files.
        return new RegExp(`^${pattern}(/|$)`).test(path) || entry.startsWith(`${path}/`);
      });
    for (const { path, text } of allPages()) {
      for (const [, link] of text.matchAll(/\]\((?!https?:)([^)]+)\)/g)) {
        const [file = '', anchor] = link!.split('#');
        const target = file === '' ? path : join(dirname(path), file).replace(/\/$/, '');
        assert.ok(existsSync(join(ROOT, target)), `${path} links to ${link}`);
        // The guide to the core is about the source, which only a clone has.
        assert.ok(
          packed(target) || path.startsWith('src/'),
          `${path} links to ${target}, which is not in the package`,
        );
        if (anchor === undefined) continue;
        assert.ok(anchorsIn(target).includes(anchor), `${path} links to ${link}`);
      }
    }
  });

  it("has every section to which the site's search adds keywords", async () => {
    const { KEYWORDS, TOPICS } = await import(join(ROOT, 'site/keywords.mjs'));
    for (const [name, sections] of [KEYWORDS, TOPICS].flatMap(Object.entries<object>)) {
      const anchors = anchorsIn(`docs/${name}.md`);
      for (const anchor of Object.keys(sections)) {
        assert.ok(anchors.includes(anchor), `site/keywords.mjs names ${name}#${anchor}`);
      }
    }
  });

  it('names source files that exist', () => {
    const layers = readdirSync(join(ROOT, 'src')).join('|');
    const named = new RegExp(
      `\`((?:src/)?(?:${layers})/[\\w./-]+\\.ts|(?:test|scripts)/[\\w./-]+)\``,
      'g',
    );
    let count = 0;
    for (const { path, text } of allPages()) {
      for (const [, file] of text.matchAll(named)) {
        const isThere = [file!, `src/${file}`].some((each) => existsSync(join(ROOT, each)));
        assert.ok(isThere, `${path} names ${file}`);
        count++;
      }
    }
    assert.ok(count > 60);
  });

  it('shows only commands and flags that exist', { skip: slow }, async () => {
    const lines = allPages()
      .flatMap(({ blocks }) => blocks)
      .filter(({ language }) => ['sh', 'console'].includes(language))
      .flatMap((block) => block.lines.join('\n').replaceAll('\\\n', '').split(/[\n|]/));
    const commands = lines.flatMap((line) => /\bdkvs ([a-z]+)(.*)/.exec(line) ?? []);
    assert.ok(commands.length > 20);
    for (const line of lines) {
      const [, command, rest] = /(?:^|[ $])dkvs ([a-z]+)(.*)/.exec(line) ?? [];
      if (command === undefined) continue;
      const help = await helpOf(command);
      for (const [flag] of rest!.matchAll(/--[a-z-]+/g)) {
        assert.ok(help.includes(`  ${flag}`), `dkvs ${command} ${flag}`);
      }
    }
  });

  it('has a test for every example', () => {
    for (const { path, blocks } of allPages()) {
      for (const block of blocks) {
        assert.notEqual(testOf(path, block), null, `${path}: no test runs ${block.lines[0]}`);
      }
    }
    for (const [path, test] of Object.entries(OWN_TESTS)) {
      assert.ok(readFileSync(join(ROOT, test), 'utf8').includes(`'${path}'`), test);
    }
  });

  it('has valid shell, npm scripts and example files where a test cannot run an example', {
    skip: slow,
  }, () => {
    for (const { path, blocks } of allPages()) {
      for (const block of blocks.filter((one) => testOf(path, one) === 'checked')) {
        const script = block.lines.join('\n');
        assert.equal(spawnSync('sh', ['-n', '-c', script]).status, 0, script);
        for (const [, name] of script.matchAll(/\bnpm run ([\w-]+)/g)) {
          assert.ok(name! in manifest.scripts, `${path}: npm run ${name}`);
        }
        for (const [, file] of script.matchAll(/\$examples\/([\w.-]+)(?=\s)/g)) {
          assert.ok(existsSync(join(ROOT, 'examples', file!)), `${path}: ${file}`);
        }
      }
    }
  });

  it('lists every page of the manual in its index', () => {
    const { text } = page('docs/README.md');
    for (const { path } of allPages().filter((one) => /^docs\/.*\//.test(one.path))) {
      assert.ok(text.includes(`](${path.slice('docs/'.length)})`), path);
    }
  });

  it('is named correctly by the source and the examples', { skip: slow }, () => {
    const examples = readdirSync(join(ROOT, 'examples'), { withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map(({ name }) => page(`examples/${name}`));
    for (const { text } of [...sourcesBelow('src'), ...examples]) {
      for (const [path] of text.matchAll(/\bdocs\/[\w/-]+\.md/g)) {
        assert.ok(existsSync(join(ROOT, path)), path);
      }
    }
  });

  it('gives the user for metrics the same permissions everywhere', () => {
    const rules = (path: string) =>
      /setuser monitor on .*?(\+.*)/i.exec(page(path).text)![1]!.replaceAll("'", '');
    assert.equal(rules('examples/prometheus.yml'), rules('docs/operating/production.md'));
  });

  it('recommends only actions that exist, also in messages', { skip: slow }, async () => {
    const quoted = /["`]dkvs (wal|member|snapshot) ([a-z]+)/g;
    for (const { path, text } of [...sourcesBelow('src'), ...allPages()]) {
      for (const [found, command, action] of text.matchAll(quoted)) {
        const usage = /^usage: .*?\n\n/ms.exec(await helpOf(command!))![0];
        assert.ok(usage.split(/\W+/).includes(action!), `${path}: ${found}`);
      }
    }
  });

  it('explains every error that says what happened to a command, and every exit code', () => {
    const { text } = page('docs/reference/errors.md');
    const codes = firstColumn(text, '## Replies').flatMap((cell) => cell.match(/[A-Z]+/g) ?? []);
    const expected = [...NOT_APPLIED_CODES, 'LOADING', errorCode(unknownOutcome('').text)];
    assert.deepEqual(codes.sort(), expected.sort());
    const exitCodes = firstColumn(text, '## Exit codes').filter((cell) => /^\d+$/.test(cell));
    assert.deepEqual(exitCodes.map(Number), Object.values(ExitCode));
  });

  it('names every event that a node logs', () => {
    const logged = sourcesBelow('src').flatMap(({ text }) =>
      [...text.matchAll(/\bevent: '([a-z-]+)'/g)].map(([, event]) => event!),
    );
    assert.ok(logged.length > 10);
    const text = page('docs/operating/monitoring.md').text + page('docs/operating/backup.md').text;
    for (const event of logged) assert.ok(text.includes(`\`${event}\``), event);
  });

  it('has the numbers of the code', () => {
    const { keyBytesMax, valueBytesMax } = defaultLimits;
    const limits = `1 byte to ${keyBytesMax / 1024} KiB long. Values are limited to ${valueBytesMax / 1024 ** 2} MiB`;
    assert.ok(readme.includes(limits), limits);
    assert.ok(readme.includes(`Version ${manifest.version.replace(/\.\d+$/, '')}:`));
    const [, oldest] = /^>=(\d+)\.0\.0$/.exec(manifest.engines.node)!;
    const node = `Node.js ${oldest} or newer`;
    for (const path of ['README.md', 'docs/start/getting-started.md']) {
      assert.ok(page(path).text.replaceAll(/\s+/g, ' ').includes(node), path);
    }
    assert.ok(page('.github/workflows/ci.yml').text.includes(`"${oldest}.0.0"`));
    for (const { path, text } of allPages()) {
      for (const [, version] of text.matchAll(/dkvs-([\d.]+)\.tgz/g)) {
        assert.equal(version, manifest.version, path);
      }
    }
  });
});
