// The default theme of VitePress, with commands and a picture on the first screen of the home page.

import { useData, withBase } from 'vitepress';
import theme from 'vitepress/theme-without-fonts';
import { h } from 'vue';
import picture from '../docs/playground.png';
import logs from './figure-8-logs.png';
import './site.css';

const SCENE = '/playground/#scene=figure-8&without=count-own-term';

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
        h('a', { href: withBase(SCENE), target: '_self' }, [
          h('picture', [
            // The whole playground is unreadable on a phone, so that gets only the scene's logs.
            h('source', { media: '(max-width: 640px)', srcset: logs }),
            h('img', { src: picture, alt: '' }),
          ]),
          frontmatter.value.caption,
        ]),
    };
    return () => h(theme.Layout, null, slots);
  },
};

export const siteTheme = { extends: theme, Layout };
