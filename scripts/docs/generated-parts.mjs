// What the generators of the manual share. A generated part of a page stands between the lines `<!-- name -->` and
// `<!-- /name -->`. Everything else is written in the page itself, and counts towards the manual's budget of words.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { checkout } from '../checkout.mjs';

/** Imports a compiled module. @param {string} path below src/, without its ending */
export const built = (path) =>
  import(pathToFileURL(join(checkout, 'build', 'src', `${path}.js`)).href);

/** @param {string} path below src/ */
export const source = (path) => readFileSync(join(checkout, 'src', path), 'utf8');

/**
 * @param {string} path of a page in the repository
 * @param {Record<string, string>} parts the Markdown of each generated part, by its name
 * @returns {string} the page with these parts
 */
export function pageWith(path, parts) {
  let page = readFileSync(join(checkout, path), 'utf8');
  for (const [name, text] of Object.entries(parts)) {
    const part = new RegExp(`^(<!-- ${name} -->)$[^]*?^(<!-- /${name} -->)$`, 'm');
    if (!part.test(page)) throw new Error(`${path} lacks <!-- ${name} --> or <!-- /${name} -->`);
    page = page.replace(part, (_, open, close) => paragraphs(open, text, close));
  }
  return page;
}

/** Joins blocks of Markdown, without the empty ones. @param {(string | string[])[]} blocks */
export const paragraphs = (...blocks) =>
  blocks
    .flat()
    .filter((block) => block !== '')
    .join('\n\n');

/** @param {string[]} head @param {string[][]} rows */
export const table = (head, rows) =>
  [head, head.map(() => '---'), ...rows]
    .map((cells) => `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`)
    .join('\n');

/** @param {string} text */
export const code = (text) => (text.includes('`') ? `\`\` ${text} \`\`` : `\`${text}\``);

/** A block of lines that no test runs. @param {readonly string[]} lines */
export const textBlock = (lines) => ['```text', ...lines, '```'].join('\n');

/** A link to a heading of the same page. @param {string} heading */
export const linkTo = (heading) => `[${heading}](#${heading.toLowerCase().replaceAll(' ', '-')})`;

/**
 * Makes Markdown of a sentence from the source, for a page in a folder of docs/. Flags become code, the
 * paths of pages become links, and signs that Markdown would interpret are escaped.
 * @param {string} text
 */
export const prose = (text) =>
  text.replaceAll(
    /`[^`]*`|\]\([^)]*\)|(?<![\w-])(--[a-z][a-z-]*…?)|\bdocs\/([\w/-]+\.md)|([<*\\])/g,
    (kept, flag, page, sign) => {
      if (flag !== undefined) return code(flag);
      if (page !== undefined) return `[${page.split('/').at(-1)}](../${page})`;
      return sign === undefined ? kept : `\\${sign}`;
    },
  );

/**
 * The fields that an interface declares itself.
 * @param {string} text TypeScript source
 * @param {string} name
 * @returns {{ name: string, type: string, comment: string }[] | null} null if there is no such interface
 */
export function fieldsOf(text, name) {
  const declaration = new RegExp(`^export interface ${name}\\b.*\\{\\n([^]*?)^\\}`, 'm');
  const [, body] = declaration.exec(text) ?? [];
  if (body === undefined) return null;
  const fields = body.matchAll(
    /(?:\/\*\*((?:(?!\*\/)[\s\S])*)\*\/\s*)?readonly (\w+)\??: ([^;]*);/g,
  );
  return [...fields].map(([, comment = '', field, type]) => ({
    name: field,
    type,
    comment: comment.replaceAll(/\s*\n\s*\*\s*/g, ' ').trim(),
  }));
}
