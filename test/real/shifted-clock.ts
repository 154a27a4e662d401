import { readFileSync } from 'node:fs';

// Runs `dkvs` with a wrong `Date.now`. The first argument names a file that has the error in ms.

const [file] = process.argv.splice(2, 1);
const trueNow = Date.now;
Date.now = () => trueNow() + Number(readFileSync(file!, 'utf8'));
await import('./small-log.ts');
