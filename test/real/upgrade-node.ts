import { existsSync } from 'node:fs';
import { pathToFileURL } from 'node:url';

// Runs a `dkvs`, which may be a released one, with other limits (`withLimits` in upgrade-build.ts).

const [limits, dkvs, ...args] = process.argv.slice(2);
const beside = (path: string) => new URL(path, pathToFileURL(dkvs!));
const { runProcess, defaultLimits } = existsSync(beside('program.mjs'))
  ? (await import(beside('program.mjs').href)).loadProgram(args)
  : await import(beside('../build/src/cli/main.js').href);
Object.assign(defaultLimits, JSON.parse(limits!));
await runProcess(args);
