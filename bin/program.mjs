// Loads `dkvs` from its bundle. V8's compiled code is kept beside the bundle, because compiling it
// takes longer than most commands.

// An `import` of these modules would also load what they load only on demand.
const {
  closeSync,
  fstatSync,
  fsyncSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  statSync,
  writeSync,
} = process.getBuiltinModule('node:fs');
const { createRequire } = process.getBuiltinModule('node:module');
const { join } = process.getBuiltinModule('node:path');
const { fileURLToPath } = process.getBuiltinModule('node:url');
const { cachedDataVersionTag } = process.getBuiltinModule('node:v8');
const { Script } = process.getBuiltinModule('node:vm');

const CACHE = fileURLToPath(new URL('../build/bundles/compiled/', import.meta.url));
/** Both bundles have a file for each version of Node.js and its flags. */
const CACHED_MAX = 16;
const WRITABLE_BY_OTHERS = 0o022;

/** The commands that may compute for a long time. */
const HEAVY = [
  'serve',
  'join',
  'gateway',
  'cluster',
  'backup',
  'export',
  'history',
  'import',
  'recover',
  'restore',
  'snapshot',
  'wal',
];

/**
 * Chooses between the bundle that starts quickly and the one that runs quickly (scripts/build/bundle.mjs). Both
 * can run every command. After a flag, any word may be the command.
 */
function bundleFor(argv) {
  const words = argv[0]?.startsWith('--') ? argv : argv.slice(0, 1);
  return words.some((word) => HEAVY.includes(word.toLowerCase())) ? 'dkvs-eager' : 'dkvs';
}

/**
 * @param argv the arguments that the program is going to run
 * @returns what src/cli/program.ts exports; null if this copy hasn't been built.
 */
export function loadProgram(argv = process.argv.slice(2)) {
  const name = bundleFor(argv);
  const bundle = new URL(`../build/bundles/${name}.cjs`, import.meta.url);
  const filename = fileURLToPath(bundle);
  const source = read(filename, 'latin1');
  if (source === null) return null;
  // scripts/build/bundle.mjs writes it into the first comment.
  const buildId = source.slice(2, 14);
  const owner = statSync(filename).uid;
  const tag = cachedDataVersionTag();
  const cacheFile = join(CACHE, `${name}-${buildId}-${process.version}-${process.arch}-${tag}`);
  const cachedData = readOwned(cacheFile, owner);
  const script = new Script(source, { filename, cachedData });
  if (cachedData === undefined || script.cachedDataRejected) {
    process.once('exit', () => {
      // Code that was compiled with other flags would be rejected: `dkvs serve` sets some.
      if (tag === cachedDataVersionTag()) save(script, cacheFile, owner);
    });
  }
  const module = { exports: {} };
  const require = createRequire(bundle);
  script.runInThisContext()(require, module.exports, module, bundle.href, buildId);
  return module.exports;
}

/** Reads compiled code, unless a user could have written it who can't write the bundle. */
function readOwned(file, owner) {
  // Windows doesn't say who owns a file.
  if (process.getuid === undefined) return undefined;
  let descriptor;
  try {
    descriptor = openSync(file);
    const { uid, mode } = fstatSync(descriptor);
    if (uid === owner && (mode & WRITABLE_BY_OTHERS) === 0) return readFileSync(descriptor);
  } catch {
    // There is none yet.
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
  return undefined;
}

/** Keeps the compiled code for the next process. An installation that can't be written has none. */
function save(script, file, owner) {
  if (process.getuid?.() !== owner) return;
  try {
    mkdirSync(CACHE, { recursive: true, mode: 0o755 });
    if (readdirSync(CACHE).length >= CACHED_MAX) return;
    const unfinished = `${file}-${process.pid}`;
    const descriptor = openSync(unfinished, 'wx', 0o644);
    try {
      const code = script.createCachedData();
      for (let at = 0; at < code.length;) at += writeSync(descriptor, code, at);
      // V8 doesn't notice if a power cut leaves only a part.
      fsyncSync(descriptor);
    } finally {
      closeSync(descriptor);
    }
    renameSync(unfinished, file);
  } catch {
    // The next process compiles the code again.
  }
}

function read(file, encoding) {
  try {
    return readFileSync(file, encoding);
  } catch (error) {
    if (error.code === 'ENOENT') return null;
    throw error;
  }
}
