import { byId, element, setText } from '../../views/dom.ts';
import { askDatabases, database } from '../data-server.ts';

/**
 * Offers the databases. Choosing one loads the page anew, so nothing of the previous one remains.
 * The menu returns to this page's database, because the Back button restores the page as it was left.
 */
export function showDatabases(): void {
  const choice = byId<HTMLSelectElement>('database');
  const current = element('option', '', `Database ${database}`);
  const others = new Map<number, HTMLOptionElement>();
  const showCurrent = () => {
    current.selected = true;
  };
  const refresh = () =>
    askDatabases().then(
      (all) => {
        for (const [i, hasKeys] of all.entries()) {
          if (i === Number(database)) continue;
          if (!others.has(i)) {
            others.set(i, new Option('', `${i}`));
            choice.add(others.get(i)!, i < Number(database) ? current : null);
          }
          setText(others.get(i)!, `Database ${i}${hasKeys ? ' · has keys' : ''}`);
        }
      },
      // The page's other requests report the problem.
      () => {},
    );
  current.value = database;
  choice.append(current);
  showCurrent();
  choice.addEventListener('focus', refresh);
  choice.addEventListener('change', () => {
    const chosen = choice.value;
    showCurrent();
    if (chosen !== database) location.search = `database=${chosen}`;
  });
  addEventListener('pageshow', showCurrent);
  refresh();
}
