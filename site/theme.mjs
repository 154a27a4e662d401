// The default theme of VitePress, with commands and a picture on the first screen of the home page.

import { useData, withBase } from 'vitepress';
import theme from 'vitepress/theme-without-fonts';
import { h } from 'vue';
import picture from '../docs/playground.png';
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
          h('img', { src: picture, alt: '' }),
          frontmatter.value.caption,
        ]),
    };
    return () => h(theme.Layout, null, slots);
  },
};

export const siteTheme = { extends: theme, Layout };
