// The default theme of VitePress, with commands and a picture on the first screen of the home page.

import { useData, withBase } from 'vitepress';
import theme from 'vitepress/theme-without-fonts';
import { h } from 'vue';
import picture from '../docs/live-page.png';
import logs from './live-page-logs.png';
import { newPlaceOf } from './moved.mjs';
import './site.css';

const LIVE_PAGE = '/docs/operating/live-page.html';
const CAPTION = 'The live page after a failover: n1 is down, n3 leads, and no write is lost.';

const Layout = {
  setup() {
    const { frontmatter } = useData();
    const slots = {
      'home-hero-info-after': () =>
        h('div', { class: 'commands' }, [
          h('p', frontmatter.value.needs),
          ...frontmatter.value.commands.map(([command, note]) =>
            h('p', [h('code', command), note]),
          ),
        ]),
      'home-hero-image': () =>
        h('a', { href: withBase(LIVE_PAGE) }, [
          h('picture', [
            // The whole picture is unreadable on a phone, which gets only the part with the nodes' logs.
            h('source', { media: '(max-width: 640px)', srcset: logs }),
            h('img', { src: picture, alt: '' }),
          ]),
          CAPTION,
        ]),
    };
    return () => h(theme.Layout, null, slots);
  },
};

/** Sends a visitor who has followed an old link to the page or heading that took its place. */
function followMove() {
  const manual = withBase('/docs/');
  const page = location.pathname.slice(manual.length).replace(/\.html$/, '');
  const place = location.pathname.startsWith(manual) ? newPlaceOf(page + location.hash) : null;
  if (place !== null) location.replace(manual + place.replace(/#|$/, '.html$&'));
}

function enhanceApp() {
  if (import.meta.env.SSR) return;
  followMove();
  addEventListener('hashchange', followMove);
}

export const siteTheme = { extends: theme, Layout, enhanceApp };
