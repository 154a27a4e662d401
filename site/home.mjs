// The home page is the README, below a title and links to the parts of the manual.

import { firstLinkOf } from './navigation.mjs';

const NOTES = {
  'npm start': 'builds, and runs three nodes on 127.0.0.1:7001-7003',
  'npm test': 'takes two minutes, and needs only Node.js',
};

/**
 * @param {string} readme
 * @param {object[]} sidebar
 */
export function homePage(readme, sidebar) {
  // The README's last table says what is in each part.
  const features = [...readme.matchAll(/^\| \[(.+?)\]\(docs\/README\.md#.*?\) \| (.+) \|$/gm)].map(
    ([, title, content]) => {
      const part = sidebar.find(({ text }) => text === title);
      const details = content[0].toUpperCase() + content.slice(1);
      return { title, details, link: part === undefined ? '/docs/' : firstLinkOf(part) };
    },
  );
  const hero = {
    name: 'DKVS',
    text: 'A replicated store for small, critical data',
    tagline: 'Raft from scratch, the Redis protocol, and no runtime dependency.',
    actions: [
      { text: 'Get started', link: '/docs/start/getting-started.html' },
      { text: 'Open the playground', link: '/playground/', target: '_self', theme: 'alt' },
    ],
  };
  // theme.mjs shows the README's first commands.
  const [, needs, block] = /^(.*)\n\n```sh\n([^`]*)\n```/m.exec(readme);
  const commands = block.split('\n').map((line) => [line, NOTES[line]]);
  const page = { layout: 'home', title: 'DKVS', titleTemplate: hero.text };
  const settings = { ...page, hero, features, needs, commands };
  // The cards take the place of that table, and the first screen has the first picture already.
  const text = readme
    .replace(/^# .*/, '## Try it')
    .replace(/^!\[.*\n\n/m, '')
    .replace(/^\| part \|.*\n(\|.*\n)+/m, '');
  return `---\n${JSON.stringify(settings)}\n---\n\n${text}`;
}
