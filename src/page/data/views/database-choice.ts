import { byId, element, setText } from '../../views/dom.ts';
import { askDatabases } from '../data-server.ts';

/** Offers the databases. Choosing one loads the page anew, so nothing of the previous one remains. */
export function showDatabases(): void {
  const choice = byId<HTMLSelectElement>('database');
  const current = Number(new URLSearchParams(location.search).get('database'));
  const textOf = (database: number, hasKeys: boolean) =>
    `Database ${database}${hasKeys && database !== current ? ' · has keys' : ''}`;
  const refresh = () =>
    askDatabases().then(
      (all) => {
        const isFirst = choice.length === 1;
        for (const [i, hasKeys] of all.entries()) {
          setText(choice[i] ?? choice.appendChild(element('option', '')), textOf(i, hasKeys));
        }
        if (isFirst) choice.selectedIndex = current;
      },
      // The page's other requests report the problem.
      () => {},
    );
  choice.append(element('option', '', textOf(current, false)));
  choice.addEventListener('focus', refresh);
  choice.addEventListener('change', () => {
    location.search = `database=${choice.selectedIndex}`;
  });
  refresh();
}
