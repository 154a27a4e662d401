// Follows the manual's switch for dark colours, if the manual is on the same site. The pages load this
// as a classic script, so that it runs before they are painted. It therefore can't import anything.

/** Where VitePress stores the visitor's choice: `light`, `dark`, or `auto` to follow the system. */
const CHOICE_KEY = 'vitepress-theme-appearance';

function followChoice(): void {
  let choice: string | null;
  try {
    choice = localStorage.getItem(CHOICE_KEY);
  } catch {
    // The browser's settings forbid storage.
    return;
  }
  document.documentElement.style.colorScheme =
    choice === 'light' || choice === 'dark' ? choice : '';
}

followChoice();
// The choice may change in another tab, or before the Back button restores this page.
addEventListener('storage', followChoice);
addEventListener('pageshow', followChoice);
