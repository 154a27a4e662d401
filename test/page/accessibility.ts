import assert from 'node:assert/strict';
import axe from 'axe-core';
import type { Page } from 'playwright-core';

/** Asserts that axe-core finds no violation in the page as it is, in light and in dark mode. */
export async function checkAccessibility(page: Page): Promise<void> {
  if (!(await page.evaluate('"axe" in window'))) await page.evaluate(axe.source);
  for (const colorScheme of ['dark', 'light'] as const) {
    await page.emulateMedia({ colorScheme });
    // To preload style sheets, axe-core would send requests that the security policy forbids.
    const violations = await page.evaluate<axe.Result[]>(
      'axe.run({ preload: false, resultTypes: ["violations"] }).then((all) => all.violations)',
    );
    const found = violations.flatMap(({ id, nodes }) =>
      nodes.map(({ target }) => `${id}: ${target}`),
    );
    assert.deepEqual(found, [], `in ${colorScheme} mode: ${found.join('; ')}`);
  }
}
