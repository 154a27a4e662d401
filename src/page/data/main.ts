import { reloadOnNewToken } from '../server.ts';
import { byId, element, setText } from '../views/dom.ts';
import { askAccess, DataError } from './data-server.ts';
import { ADDITIONS, addKey } from './edit-forms.ts';
import type { DataAccess, KeyType } from './messages.ts';
import { Poller } from './poller.ts';
import { showDatabases } from './views/database-choice.ts';
import { Editor, type OpenForm } from './views/editor.ts';
import { type DetailHost, KeyView } from './views/key-view.ts';
import { MemoryView } from './views/memory-view.ts';
import { QueueView } from './views/queue-view.ts';
import { type Selection, TreeView } from './views/tree-view.ts';

/** The data page: the tree of keys on the left, and one key or queue on the right. */

const RETRY_MS = 1000;

/** Shows the state of the connection. @param problem why the page isn't up to date; null if it is */
function showConnection(problem: string | null): void {
  document.body.classList.remove('starting');
  document.body.classList.toggle('lost', problem !== null);
  setText(byId('connection'), problem === null ? 'Live' : 'Not live');
  byId('lost').hidden = problem === null;
  setText(
    byId('lost'),
    `The data below may be outdated, and the page keeps trying. ${problem ?? ''}`,
  );
}

function showLogin(): void {
  // Hide the data once the login has become invalid.
  byId('browser').remove();
  byId('login').hidden = false;
  for (const id of ['visitor', 'connection', 'lost']) byId(id).hidden = true;
}

class DataPage {
  private readonly tree: TreeView;
  private readonly pollers: Readonly<Record<'scan' | 'facts' | 'detail', Poller>>;
  private readonly host: DetailHost;
  /** The last error of each poller that has one. */
  private readonly problems = new Map<Poller, string>();
  private detail: KeyView | QueueView | MemoryView | null = null;
  private isLoggedOut = false;

  constructor({ canEdit, user }: DataAccess) {
    setText(byId('visitor'), [user ?? [], canEdit ? [] : 'read-only'].flat().join(' · '));
    byId('browser').hidden = false;
    showDatabases();
    const tree = new TreeView(
      (selection) => this.select(selection, false),
      (what) => this.pollers[what].now(),
    );
    this.tree = tree;
    this.pollers = {
      scan: this.poll(() => tree.scanStep().catch((error) => showRefusal(tree, error))),
      facts: this.poll(() => tree.readFacts().catch((error) => showRefusal(null, error))),
      detail: this.poll(async () => {
        const { detail } = this;
        if (detail instanceof MemoryView) return false;
        await detail?.refresh().catch((error) => showRefusal(detail, error));
        return false;
      }),
    };
    const open: OpenForm = (form, onSaved) =>
      new Editor(form, (values) => {
        onSaved?.(values);
        this.refresh();
      });
    this.host = {
      open: canEdit ? open : null,
      refresh: () => this.pollers.detail.now(),
      openKey: (name) => this.select({ kind: 'key', name }, true),
    };
    byId('new-key').hidden = !canEdit;
    byId('new-key').addEventListener('click', () => this.newKey());
    byId('show-memory').addEventListener('click', () =>
      this.select({ kind: 'memory', name: '' }, false),
    );
    byId('back').addEventListener('click', () => {
      document.body.classList.remove('has-detail');
      tree.focus();
      this.pollers.facts.now();
    });
    // The selected key is kept in the history state, which survives a reload. In the URL it could reach
    // logs.
    if (history.state !== null) this.select(history.state, true);
    this.refresh();
  }

  private refresh(): void {
    for (const poller of Object.values(this.pollers)) poller.now();
  }

  private poll(task: () => Promise<boolean>): Poller {
    const poller = new Poller(task, (error) => {
      if (this.isLoggedOut) return;
      if (error instanceof DataError && error.status === 401) {
        // Polling stops after a refused login, or the nodes would check the same password again and
        // again.
        this.isLoggedOut = true;
        for (const each of Object.values(this.pollers)) each.stop();
        showLogin();
        return;
      }
      if (error === null) this.problems.delete(poller);
      else this.problems.set(poller, (error as Error).message);
      showConnection([...this.problems.values()][0] ?? null);
    });
    return poller;
  }

  private select(selection: Selection, isNew: boolean): void {
    if (this.detail instanceof MemoryView) this.detail.close();
    const { kind, name } = selection;
    this.detail =
      kind === 'memory'
        ? new MemoryView()
        : new (kind === 'key' ? KeyView : QueueView)(name, this.host);
    byId('opened').replaceChildren(this.detail.element);
    byId('detail').scrollTop = 0;
    document.body.classList.add('has-detail');
    // On a narrow screen, the value replaces the tree that had the focus.
    if (byId('keys').offsetParent === null) byId('detail').focus();
    history.replaceState(selection, '');
    this.tree.mark(selection, isNew);
    this.pollers.detail.now();
  }

  private newKey(): void {
    const types = Object.keys(ADDITIONS).map((type) => element('option', '', type));
    const choice = element('select', '', ...types);
    choice.ariaLabel = 'Type';
    const onSaved = ([key]: readonly string[]) => {
      this.host.openKey(key!);
      this.refresh();
    };
    const field = element('div', 'field', element('span', 'label', 'Type'), choice);
    const editor = new Editor(addKey('string'), onSaved, field);
    choice.addEventListener('change', () => editor.use(addKey(choice.value as KeyType), 1));
  }
}

/** Shows a refusal, such as a missing permission, in the view that has asked. @throws any other error */
function showRefusal(view: { showProblem(text: string): void } | null, error: unknown): false {
  if (!(error instanceof DataError && error.isRefusal)) throw error;
  view?.showProblem(error.message);
  return false;
}

async function start(): Promise<void> {
  try {
    const access = await askAccess('access');
    if (access.canRead) new DataPage(access);
    else showLogin();
  } catch (error) {
    if (error instanceof DataError && error.status === 401) showLogin();
    else {
      showConnection((error as Error).message);
      setTimeout(start, RETRY_MS);
    }
  }
}

byId<HTMLAnchorElement>('to-cluster').hash = location.hash;
byId('log-in').addEventListener('click', () =>
  askAccess('login').then(
    () => location.reload(),
    (error) => console.info('No login:', error),
  ),
);
reloadOnNewToken();
start();
