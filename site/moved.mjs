// Where the pages and headings of the manuals since 0.16 are now. Other sites, and the messages of those
// versions, link to them. The site redirects by this table (theme.mjs), even from its 404 page.
//
// If you rename, move or drop a page or heading, add a line (test/structure/old-links.test.ts).

/** By the old place, as a page below docs/ with an optional anchor: the new place. */
export const MOVED = {
  'internals/client#updates-with-a-schema': 'reference/client#updates-with-a-schema',
  'operating/older-versions': 'operating/versions#upgrade-from-before-016',
  'operating/security#new-clusters': 'operating/security#closed-clusters',
  'operating/versions#upgrade-from-010-or-earlier': 'operating/versions#upgrade-from-before-016',
  'operating/versions#upgrade-to-012': 'operating/versions#upgrade-from-before-016',
  'operating/versions#upgrade-to-013': 'operating/versions#upgrade-from-before-016',
  'operating/versions#upgrade-to-014': 'operating/versions#upgrade-from-before-016',
  'operating/versions#upgrade-to-015': 'operating/versions#upgrade-from-before-016',
  'operating/versions#upgrade-to-016': 'operating/versions#upgrade-from-before-016',
  'operating/versions#while-older-members-remain': 'operating/versions#upgrade-from-before-016',
  'reference/command-line#the-prompt': 'reference/command-line#dkvs-prompt',
  'reference/command-rules#when-reads-stop-finding-an-expired-key':
    'building/read-consistency#expired-keys',
};

/**
 * A heading without a line of its own follows its page.
 * @param {string} place such as `operating/older-versions#upgrade-to-09`
 * @returns {string | null} null if it hasn't moved
 */
export const newPlaceOf = (place) => MOVED[place] ?? MOVED[place.split('#')[0]] ?? null;
