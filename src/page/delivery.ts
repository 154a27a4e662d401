/** The files and headers with which a server delivers the page. The page uses only relative URLs. */

/** The page's content security policy. It allows no inline script or style, no other host, and no HTML
 *  made from text. */
export const CONTENT_SECURITY_POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self'",
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
  "require-trusted-types-for 'script'",
  "trusted-types 'none'",
].join('; ');

/** The policy in the playground's HTML. The playground also runs workers, and needs no server. */
export const PLAYGROUND_POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "worker-src 'self'",
  "style-src 'self'",
  "img-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "require-trusted-types-for 'script'",
  'trusted-types cluster',
].join('; ');

/** The HTTP header in which the page sends the token from its link (`http://127.0.0.1:7080/#TOKEN`). */
export const TOKEN_HEADER = 'dkvs-token';

export interface PageFile {
  /** The path in the URL. */
  readonly path: string;
  /** The path from the root of the package. */
  readonly file: string;
  /** The value of the Content-Type header. */
  readonly type: string;
}

const modules = [
  'format',
  'main',
  'cluster-page',
  'server',
  'shared-feed',
  'state/advice',
  'state/events',
  'state/majority-warning',
  'state/messages',
  'state/recent-samples',
  'state/roles',
  'state/summary',
  'state/tour',
  'state/traffic',
  'views/canvas',
  'views/charts',
  'views/dom',
  'views/event-list',
  'views/gateway-row',
  'views/headline',
  'views/node-details',
  'views/node-list',
  'views/node-row',
  'views/prompt',
  'views/slow-commands',
  'views/tape',
  'views/tapes',
  'views/traffic-panel',
  'views/waterfall',
];

const dataModules = [
  'data/bytes',
  'data/data-server',
  'data/edit-forms',
  'data/formats',
  'data/key-scan',
  'data/key-tree',
  'data/main',
  'data/poller',
  'data/treemap',
  'data/views/collection-view',
  'data/views/database-choice',
  'data/views/editor',
  'data/views/groups-view',
  'data/views/key-view',
  'data/views/live-rows',
  'data/views/memory-view',
  'data/views/parts',
  'data/views/queue-view',
  'data/views/tree-view',
  'data/views/value-view',
];

const HTML = 'text/html; charset=utf-8';
const CSS = 'text/css; charset=utf-8';

const moduleFile = (name: string): PageFile => ({
  path: `/page/${name}.js`,
  file: `build/src/page/${name}.js`,
  type: 'text/javascript; charset=utf-8',
});

/** What the browser loads for the page about the cluster. */
export const clusterPageFiles: readonly PageFile[] = [
  { path: '/', file: 'src/page/index.html', type: HTML },
  { path: '/page/page.css', file: 'src/page/page.css', type: CSS },
  { path: '/page/icon.svg', file: 'src/page/icon.svg', type: 'image/svg+xml' },
  ...modules.map(moduleFile),
];

/** All files that the browser loads, for the cluster page and for the data page, which share some. */
export const pageFiles: readonly PageFile[] = [
  ...clusterPageFiles,
  { path: '/data', file: 'src/page/data.html', type: HTML },
  { path: '/page/data.css', file: 'src/page/data.css', type: CSS },
  { path: '/page/memory.css', file: 'src/page/memory.css', type: CSS },
  ...dataModules.map(moduleFile),
];
