import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The folder in which `npm run packages -- --install` installs BullMQ. */
export const PACKAGES = fileURLToPath(new URL('../../packages/', import.meta.url));

export const hasBullmq = (): boolean => existsSync(join(PACKAGES, 'node_modules', 'bullmq'));
