// The source code that the playground shows, as HTML: the lines that each switch removes, and a page for
// each file of the core. They are among the playground's files, so its links work on any server.

import { readdirSync, readFileSync } from 'node:fs';
import { join, sep } from 'node:path';
import { changedLines } from '../mutants/patch.mjs';

/** @typedef {{ name: string, text: string, path: string, hunks: object[] }} Switch a rule's patch */

const CORE = 'src/raft';
const TAGS = { ' ': 'span', '-': 'del', '+': 'ins' };

const escaped = (text) => text.replace(/[&<>]/g, (sign) => `&#${sign.charCodeAt(0)};`);
/** A node serves only plain names, without folders. */
const pageOf = (path) => `${path.replace(/\.ts$/, '').replaceAll(/\W/g, '-')}.html`;

/**
 * A hidden section for each rule, which the page shows while the rule is off.
 * @param {string} root
 * @param {Switch[]} switches
 */
export function removedCode(root, switches) {
  const sections = switches.map(({ name, text, path, hunks }) => {
    const lines = linesOf(readFileSync(join(root, path), 'utf8'), hunks);
    const first = lines.find(({ sign }) => sign === '-')?.number;
    if (first === undefined) return '';
    const code = lines.map(({ sign, number, text }) => {
      return `<${TAGS[sign]} data-line="${number ?? sign}">${escaped(text)}</${TAGS[sign]}>`;
    });
    const added = lines.some(({ sign }) => sign === '+') ? ', and adds the lines with a +' : '';
    return `<section class="removed" data-rule="${name}" hidden>
      <div><h2>${escaped(text)}</h2>
      <p>The switch removes the crossed-out code from
      <a href="${pageOf(path)}#L${first}">${path}</a>${added}.</p></div>
      <pre class="code">${code.join('')}</pre>
    </section>`;
  });
  return sections.join('\n');
}

/** Empty if the rule's code was edited. The build reports that when it applies the patch. */
function linesOf(source, hunks) {
  try {
    return hunks.flatMap((hunk) => changedLines(source, hunk));
  } catch {
    return [];
  }
}

/**
 * @param {string} root
 * @param {Switch[]} switches
 * @param {string} frame the page that lists the files; the others replace its title and content
 * @returns {[name: string, html: string][]}
 */
export function codePages(root, switches, frame) {
  const core = readdirSync(join(root, CORE), { recursive: true })
    .filter((file) => file.endsWith('.ts'))
    .map((file) => `${CORE}/${file.replaceAll(sep, '/')}`);
  const paths = [...new Set([...core, ...switches.map(({ path }) => path)])].sort();
  const pages = paths.map((path) => {
    const lines = escaped(readFileSync(join(root, path), 'utf8').trimEnd()).split('\n');
    const code = lines.map((line, i) => `<span id="L${i + 1}">${line}</span>`).join('');
    const content = `<main><h2>${path}</h2><pre class="code whole">${code}</pre></main>`;
    const html = frame.replace('<title>Code', `<title>${path}`);
    return [pageOf(path), html.replace(/<main>.*<\/main>/s, () => content)];
  });
  const list = paths.map((path) => `<li><a href="${pageOf(path)}">${path}</a></li>`);
  return [['code.html', frame.replace('<!-- files -->', list.join('\n'))], ...pages];
}
