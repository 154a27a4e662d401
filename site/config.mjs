// The settings of VitePress. They make it read Markdown as GitHub does, so that a page is right in both.

import { firstLinkOf } from './navigation.mjs';
import { miniSearch } from './search.mjs';
import { fittingTables } from './tables.mjs';

const PLAYGROUND = { text: 'Playground', link: '/playground/', target: '_self', noIcon: true };

/**
 * @param {{ base: string, description: string, sidebar: object[] }} site
 * @returns {import('vitepress').UserConfig}
 */
export function configOf({ base, description, sidebar }) {
  const part = (text) => ({ text, link: firstLinkOf(sidebar.find((one) => one.text === text)) });
  return {
    title: 'DKVS',
    description,
    base,
    head: [['link', { rel: 'icon', href: `${base}icon.svg` }]],
    // The sidebar is in one script, and not in that of every page.
    metaChunk: true,
    // These are addresses in examples. pages.mjs has checked the links to files.
    ignoreDeadLinks: 'localhostLinks',
    markdown: {
      attrs: { disable: true },
      anchor: { slugifyWithState: anchorOf },
      theme: { light: 'github-light-high-contrast', dark: 'github-dark-default' },
      config: adaptMarkdown,
    },
    themeConfig: {
      logo: { src: '/icon.svg', alt: '' },
      nav: [{ text: 'Manual', link: '/docs/' }, part('Reference'), PLAYGROUND],
      sidebar,
      outline: [2, 3],
      search: {
        provider: 'local',
        options: { detailedView: true, miniSearch },
      },
    },
    vite: { logLevel: 'error', build: { reportCompressedSize: false } },
  };
}

/** GitHub's anchors, except that the library's are its names: `testCluster` isn't `TestCluster`. */
function anchorOf(heading, { env }) {
  if (env.relativePath?.startsWith('docs/reference/library/')) {
    return heading.replace('[Symbol', '').replace(']', '');
  }
  return heading
    .toLowerCase()
    .replace(/[^\p{L}\p{N}_\- ]/gu, '')
    .replaceAll(' ', '-');
}

/** The languages of the manual's examples that the highlighter knows by another name, or not at all. */
const LANGUAGES = { mjs: 'js', acl: 'text', nc: 'text', prompt: 'text' };

/** The HTML that a sentence may contain. */
const HTML = /^<(!--|\/?(a|b|br|code|details|i|img|kbd|sub|summary|sup)[ />])/;

/** @param {import('vitepress').MarkdownRenderer} markdown */
function adaptMarkdown(markdown) {
  markdown.disable('emoji');
  const { rules } = markdown.renderer;
  const { code_inline, fence, text } = rules;
  // Vue would evaluate {{ this }}, and take <this> for a component.
  const literal =
    (rule) =>
    (...args) =>
      rule(...args).replaceAll('{', '&#123;');
  rules.text = literal(text);
  rules.code_inline = literal(code_inline);
  markdown.core.ruler.push('literal tags', ({ tokens }) => {
    for (const token of tokens.flatMap(({ children }) => children ?? [])) {
      if (token.type === 'html_inline' && !HTML.test(token.content)) {
        token.type = 'text';
      }
    }
  });
  rules.fence = (tokens, at, ...rest) => {
    tokens[at].info = LANGUAGES[tokens[at].info] ?? tokens[at].info;
    return fence(tokens, at, ...rest);
  };
  markdown.use(fittingTables);
  // A browser would break a line after any hyphen of a flag.
  const fitting = rules.code_inline;
  rules.code_inline = (...args) =>
    fitting(...args).replace(/(?<=[> ])--[a-z][a-z-]*/g, '<span class="flag">$&</span>');
}
