import { formatBytes } from '../../format.ts';
import { button, element, setText } from '../../views/dom.ts';
import { ask } from '../data-server.ts';
import { ADDITIONS, deleteKey, editElement, editTtl, renameKey } from '../edit-forms.ts';
import { formatDuration } from '../formats.ts';
import type { Bytes, KeyFacts, KeyType, Row, ValuePage } from '../messages.ts';
import { CollectionView } from './collection-view.ts';
import type { OpenForm } from './editor.ts';
import { GroupsView } from './groups-view.ts';
import { badge, bytesLine, counted } from './parts.ts';
import { ValueView } from './value-view.ts';

/** The most bytes of a key's name that its heading shows. */
const NAME_BYTES = 8192;
const LONG_NAME_BYTES = 80;

/** Keeps the words of a text on one line. */
const unbroken = (text: string): string => text.replaceAll(' ', '\u00a0');

/** What a view on the right side needs from the page. */
export interface DetailHost {
  /** Opens a form for editing; null if the visitor can't edit. */
  readonly open: OpenForm | null;
  /** Makes the page call `refresh` soon. */
  refresh(): void;
  openKey(key: Bytes): void;
}

/** The view of one key: its name, its type, size and TTL, and its value. */
export class KeyView {
  readonly element: HTMLElement;
  private readonly key: Bytes;
  private readonly host: DetailHost;
  private readonly typeBadge = element('span');
  private readonly summary = element('p', 'summary');
  private readonly actions = element('div', 'key-actions');
  private readonly body = element('div', 'body');
  /** The key's type, size and TTL; null while the key doesn't exist. */
  private facts: KeyFacts | null = null;
  private length = 0;
  /** The string that is shown. */
  private row: Row | null = null;
  private string: ValueView | null = null;
  private collection: CollectionView | null = null;
  private groups: GroupsView | null = null;
  /** The revision of the content that is shown; null if the query has changed since. */
  private revision: number | null = null;
  /** Counts the changes of the query, so that the reply to an older one is ignored. */
  private queries = 0;

  constructor(key: Bytes, host: DetailHost) {
    this.key = key;
    this.host = host;
    const { open } = host;
    if (open !== null) {
      const onRenamed = ([name]: readonly Bytes[]) => host.openKey(name!);
      this.actions.append(
        button('', 'Set TTL', () => open(editTtl(key, this.facts!.type, this.facts!.ttlMs))),
        button('', 'Rename', () => open(renameKey(key, this.facts!.type), onRenamed)),
        button('danger', 'Delete key', () => open(deleteKey(key, this.facts!.type))),
      );
    }
    this.actions.hidden = true;
    const name = element(
      'h2',
      key.length > LONG_NAME_BYTES ? 'long' : '',
      bytesLine(key, NAME_BYTES),
    );
    const about = element('div', 'about', this.typeBadge, this.summary, this.actions);
    this.element = element('div', '', element('div', 'heading', name, about), this.body);
  }

  /** Reads the key again, and shows what has changed. @throws DataError */
  async refresh(): Promise<void> {
    const { key, queries, revision } = this;
    const where = this.collection?.query ?? { from: '', pattern: '', name: '', isReversed: false };
    const page = await ask('value', {
      key,
      ...where,
      group: this.groups?.opened ?? null,
      revision,
    });
    if (queries !== this.queries) return;
    if (page === null) this.showProblem('This key doesn’t exist. It was deleted, or has expired.');
    else this.show(page, where);
  }

  showProblem(text: string): void {
    this.useType(null);
    this.body.replaceChildren(element('p', 'nothing', text));
  }

  private show({ content, facts, groups, revision }: ValuePage, asked: object): void {
    if (facts.type !== this.facts?.type) this.useType(facts.type);
    this.facts = facts;
    this.length = content?.length ?? this.length;
    this.showFacts(facts);
    // If the key's type has changed, its new view may need another query, so the value is read again.
    if (
      this.collection !== null &&
      JSON.stringify(asked) !== JSON.stringify(this.collection.query)
    ) {
      this.onQuery();
      return;
    }
    this.revision = revision;
    this.groups?.show(groups);
    this.collection?.show(content, revision);
    if (content === null || this.string === null) return;
    this.row = content.rows[0]!;
    this.string.show(this.row.cells[0]!);
    this.string.element.classList.toggle('truncated', this.row.isTruncated === true);
  }

  private showFacts({ bytes, ttlMs, type }: KeyFacts): void {
    const { noun } = ADDITIONS[type];
    const size =
      type === 'string'
        ? counted(this.length, 'byte')
        : counted(this.length, noun, type === 'stream' ? 'entries' : `${noun}s`);
    const memory = bytes === null ? [] : [`${formatBytes(bytes)} in memory`];
    const ttl = ttlMs === null ? 'no TTL' : `expires in ${formatDuration(ttlMs)}`;
    setText(this.summary, [size, ...memory, ttl].map(unbroken).join(' · '));
  }

  private onQuery(): void {
    this.queries++;
    this.revision = null;
    this.host.refresh();
  }

  private useType(type: KeyType | null): void {
    const { key } = this;
    const { open } = this.host;
    const onQuery = () => this.onQuery();
    const edit = () => open?.(editElement(key, 'string', this.row!));
    const editing = open === null ? [] : [button('edit', 'Edit', edit)];
    const note = element('span', 'truncation', 'Only the start of this long value is shown.');
    this.facts = null;
    this.revision = null;
    this.actions.hidden = type === null;
    this.summary.textContent = '';
    this.typeBadge.replaceChildren(type === null ? '' : badge(type));
    this.string = type === 'string' ? new ValueView(note, ...editing) : null;
    this.collection =
      type === null || type === 'string' ? null : new CollectionView(key, type, open, onQuery);
    this.groups = type === 'stream' ? new GroupsView(key, open, onQuery) : null;
    const views = [this.string, this.groups, this.collection];
    this.body.replaceChildren(...views.flatMap((view) => view?.element ?? []));
  }
}
