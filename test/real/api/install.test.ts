import assert from 'node:assert/strict';
import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { get } from 'node:http';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { after, before, describe, it } from 'node:test';
import { pageFiles } from '../../../src/page/delivery.ts';
import { freePorts } from '../../cli/ports.ts';
import { ROOT } from '../../structure/sources.ts';
import { missingTool } from '../../tools.ts';
import { copySources, terminalEnv } from './terminal.ts';

/**
 * Installs DKVS into an empty project and uses it there: the command, a cluster, the client library
 * and its types. What the other ways install is compared with that. The packed file needs no network.
 * For a git URL, npm installs the compiler again, which takes longest.
 */

const COMPILER = join(ROOT, 'node_modules', 'typescript', 'bin', 'tsc');
const env = terminalEnv();

const run = (directory: string, program: string, ...args: string[]): string =>
  execFileSync(program, args, { cwd: directory, env, encoding: 'utf8', stdio: 'pipe' });

const npm = (directory: string, ...args: string[]): string =>
  run(directory, 'npm', ...args, '--no-audit', '--no-fund', '--no-update-notifier');

/** npm 12 needs it, and earlier versions accept it. */
const ALLOW_GIT = '--allow-git=root';

/** What a new project may need from `npm install` to its first value. */
const FIRST_VALUE_MS_MAX = 60_000;

const PROGRAM = `import { type Client, connect, UnknownOutcomeError } from 'dkvs/client';

await using dkvs: Client = connect([process.argv[2] as string]);
try {
  const reply = await dkvs.command(['GET', 'greeting']);
  if (reply.kind === 'bulk') console.log(new TextDecoder().decode(reply.bytes));
} catch (error) {
  if (error instanceof UnknownOutcomeError) console.log('unknown');
  throw error;
}
`;

/** What the installed command says of itself. */
const versionIn = (directory: string) =>
  run(directory, join('node_modules', '.bin', 'dkvs'), '--version');

describe('DKVS, installed in an empty project,', () => {
  const scratch = realpathSync(mkdtempSync(join(tmpdir(), 'dkvs-install-')));
  const processes: ChildProcess[] = [];
  /** The project with the packed file. */
  let packed: string;
  let packedFile: string;
  let installStartedMs: number;

  after(async () => {
    for (const child of processes) await ended(child);
    rmSync(scratch, { recursive: true, force: true });
  });

  function project(name: string): string {
    const directory = join(scratch, name);
    mkdirSync(directory);
    writeFileSync(join(directory, 'package.json'), '{ "private": true, "type": "module" }');
    return directory;
  }

  /** @returns a node's address, and the commands that the cluster printed for another terminal. */
  async function startCluster(directory: string) {
    const port = await freePorts(2);
    const program = join(directory, 'node_modules', '.bin', 'dkvs');
    const args = ['cluster', '--nodes', '1', '--port', `${port}`, `--http=${port + 1}`];
    const child = spawn(program, args, { cwd: directory, env });
    processes.push(child);
    let printed = '';
    await new Promise<void>((resolve, reject) => {
      child.stdout.on('data', (chunk) => {
        printed += chunk;
        if (printed.includes('Ctrl-C')) resolve();
      });
      child.once('exit', () => reject(new Error(`the cluster ended: ${printed}`)));
    });
    const lines = printed.split('\n').map((line) => line.trim());
    return {
      address: `127.0.0.1:${port}`,
      page: `http://127.0.0.1:${port + 1}`,
      setting: lines.find((line) => line.startsWith('export ')) ?? ':',
      commands: lines.filter((line) => / (set|get) greeting/.test(line) && !/^redis/.test(line)),
    };
  }

  /** Checks that a project has the same package as the one from the packed file. */
  function hasSamePackage(directory: string, withoutInManifest: readonly string[] = []): void {
    const [expected, installed] = [packed, directory].map((project) => {
      const folder = join(project, 'node_modules', 'dkvs');
      const files = readdirSync(folder, { recursive: true, withFileTypes: true });
      const paths = files
        .filter((file) => file.isFile())
        .map((file) => relative(folder, join(file.parentPath, file.name)))
        // V8's compiled code, from the first run of the command.
        .filter((path) => !path.startsWith(join('build', 'bundles', 'compiled')));
      return new Map(paths.sort().map((path) => [path, readFileSync(join(folder, path))]));
    }) as [Map<string, Buffer>, Map<string, Buffer>];
    assert.deepEqual([...installed.keys()], [...expected.keys()]);
    const manifest = JSON.parse(
      expected.get('package.json')!.toString().replace('"prepare-checkout":', '"prepare":'),
    );
    for (const name of withoutInManifest) delete manifest[name];
    assert.deepEqual(JSON.parse(installed.get('package.json')!.toString()), manifest);
    expected.delete('package.json');
    const different = [...expected].filter(([path, bytes]) => !bytes.equals(installed.get(path)!));
    assert.deepEqual(
      different.map(([path]) => path),
      [],
    );
    assert.equal(versionIn(directory), versionIn(packed));
  }

  before(() => {
    npm(ROOT, 'pack', '--pack-destination', scratch);
    packedFile = join(scratch, readdirSync(scratch).find((name) => name.endsWith('.tgz'))!);
    packed = project('packed');
    installStartedMs = performance.now();
    npm(packed, 'install', '--offline', packedFile);
  });

  it('works from a packed file', async () => {
    const checkout = run(ROOT, process.execPath, join('bin', 'dkvs.mjs'), '--version');
    assert.equal(versionIn(packed), checkout);
    const { address, page, setting, commands } = await startCluster(packed);
    const program = `import { connect } from 'dkvs';
      const db = connect('${address}');
      await db.set('greeting', 'first');
      console.log(await db.get('greeting'));`;
    const first = run(packed, process.execPath, '--input-type=module', '--eval', program);
    assert.equal(first, 'first\n');
    const tookMs = performance.now() - installStartedMs;
    assert.ok(tookMs < FIRST_VALUE_MS_MAX, 'the first value takes too long');
    await servesPages(page);

    assert.deepEqual(commands, ['npx dkvs set greeting hello', 'npx dkvs get greeting']);
    assert.equal(run(packed, 'sh', '-c', [setting, ...commands].join('\n')), 'OK\nhello\n');

    writeFileSync(join(packed, 'main.ts'), PROGRAM);
    writeFileSync(join(packed, 'no-node-types.ts'), "export { connect } from 'dkvs/client';\n");
    const compile = (...args: string[]) => {
      const options = ['--strict', '--module', 'nodenext', '--target', 'es2022'];
      run(packed, process.execPath, COMPILER, ...options, ...args);
    };
    compile('--typeRoots', join(ROOT, 'node_modules', '@types'), '--types', 'node', 'main.ts');
    compile('no-node-types.ts');
    assert.equal(run(packed, process.execPath, 'main.js', address), 'hello\n');
  });

  it('installs less than 25 MB', () => {
    const files = readdirSync(join(packed, 'node_modules', 'dkvs'), {
      recursive: true,
      withFileTypes: true,
    });
    const bytes = files
      .filter((file) => file.isFile() && !file.parentPath.endsWith('compiled'))
      .reduce((sum, file) => sum + readFileSync(join(file.parentPath, file.name)).length, 0);
    assert.ok(bytes < 25e6, `${bytes} bytes`);
  });

  it('names source files in stack traces', () => {
    const fails = (place: RegExp, ...args: string[]) =>
      assert.throws(() => run(packed, process.execPath, ...args), { stderr: place });
    const loader = JSON.stringify('./node_modules/dkvs/bin/program.mjs');
    const command = `import(${loader})
      .then(({ loadProgram }) => loadProgram().runProcess(null))`;
    fails(/\(src\/cli\/main\.ts:\d+/, '--eval', command);
    // After an upgrade, the source map is that of a different version.
    const map = JSON.stringify('node_modules/dkvs/build/bundles/dkvs.cjs.map');
    const upgrade = `fs.writeFileSync(${map}, fs.readFileSync(${map}))`;
    fails(/^(?![\s\S]*src\/cli)[\s\S]*dkvs\.cjs:\d+/, '--eval', `${upgrade}; ${command}`);
    // The process of an embedded node ends when its input closes, so it gets an open pipe.
    const embedded = `require('node:child_process')
      .fork('node_modules/dkvs/build/bundles/node-main.js',
        { execArgv: [], stdio: ['pipe', 1, 2, 'ipc'] })
      .on('exit', () => process.exit(1))
      .send(null)`;
    fails(/\(src\/api\/embedded\/node-main\.ts:\d+/, '--eval', embedded);
    const source = readFileSync(join(ROOT, 'src', 'client', 'client.ts'), 'utf8').split('\n');
    const line = source.findIndex((text) => text.includes('needs at least one node')) + 1;
    for (const load of ["import('dkvs')", "Promise.resolve(require('dkvs'))"]) {
      const library = `${load}.then(({ connect }) => connect([]))`;
      fails(
        new RegExp(`dkvs/src/client/client.ts:${line}:`),
        '--enable-source-maps',
        '--eval',
        library,
      );
    }
  });

  it('draws no warning from npm, and its packing leaves the checkout as it was', () => {
    const args = ['install', '--offline', '--no-audit', '--no-update-notifier', packedFile];
    const { status, stderr } = spawnSync('npm', args, {
      cwd: project('quiet'),
      env,
      encoding: 'utf8',
    });
    assert.deepEqual([status, stderr], [0, '']);
    const scriptsIn = (folder: string) =>
      JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')).scripts;
    assert.equal(scriptsIn(join(packed, 'node_modules', 'dkvs')).prepare, undefined);
    assert.equal(scriptsIn(ROOT).prepare, 'node scripts/run.mjs prepare');
  });

  it('satisfies publint, and Are the Types Wrong in every kind of project', () => {
    const tool = (name: string) => join(ROOT, 'node_modules', '.bin', name);
    run(scratch, tool('publint'), 'run', '--strict', packedFile);
    run(scratch, tool('attw'), '--no-definitely-typed', packedFile);
  });

  it('works from the branch with the built package, without development tools', {
    skip: missingTool('git'),
  }, async () => {
    const repository = join(scratch, 'branch');
    run(scratch, 'git', 'init', '--quiet', repository);
    run(repository, 'git', 'config', 'user.name', 'test');
    run(repository, 'git', 'config', 'user.email', 'test@example.org');
    run(repository, 'git', 'commit', '--quiet', '--allow-empty', '-m', 'A test');
    const { commitPackage } = await import(join(ROOT, 'scripts/branch/main.mjs'));
    for (let build = 1; build <= 2; build++) commitPackage(ROOT, repository, 'built');
    assert.equal(run(repository, 'git', 'rev-list', '--count', 'built').trim(), '2');
    const directory = project('from-branch');
    npm(directory, 'install', '--offline', ALLOW_GIT, `git+file://${repository}#built`);
    hasSamePackage(directory, ['devDependencies', 'scripts']);
  });

  it('works from a git URL', { skip: missingTool('git') }, async () => {
    const repository = join(scratch, 'repository');
    copySources(repository);
    const git = (...args: string[]) => run(repository, 'git', ...args);
    git('init', '--quiet');
    git('add', '--all');
    git('-c', 'user.name=test', '-c', 'user.email=test', 'commit', '--quiet', '-m', 'A test');
    const directory = project('from-git');
    npm(
      directory,
      'install',
      '--prefer-offline',
      '--omit=dev',
      ALLOW_GIT,
      `git+file://${repository}`,
    );
    hasSamePackage(directory);
    await servesPages((await startCluster(directory)).page);
  });
});

/** Checks that a cluster serves the same pages that the tests in a browser get from this checkout. */
async function servesPages(origin: string): Promise<void> {
  const playground = readdirSync(join(ROOT, 'build', 'playground')).map((name) => ({
    path: `/playground/${name}`,
    file: `build/playground/${name}`,
  }));
  for (const { path, file } of [...pageFiles, ...playground]) {
    const [response] = await once(get(origin + path, { agent: false }), 'response');
    assert.ok((await buffer(response)).equals(readFileSync(join(ROOT, file))), path);
  }
}

/** Stops a cluster and waits until it has exited. */
async function ended(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const exit = new Promise((resolve) => child.once('exit', resolve));
  child.kill('SIGTERM');
  child.stdout?.resume();
  child.stderr?.resume();
  await exit;
}
