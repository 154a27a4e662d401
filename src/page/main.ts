// The first paint needs no other module, so the other modules are loaded after it.
requestAnimationFrame(() => setTimeout(() => import('./cluster-page.ts')));
