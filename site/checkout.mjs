import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The root of the checkout whose manual the site shows. */
export const checkout = dirname(dirname(fileURLToPath(import.meta.url)));
