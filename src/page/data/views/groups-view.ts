import { formatCount } from '../../format.ts';
import { button, element, setText } from '../../views/dom.ts';
import { acknowledge, addGroup, deleteGroup } from '../edit-forms.ts';
import { formatDuration } from '../formats.ts';
import type { Bytes, Group } from '../messages.ts';
import { type OpenForm, rowActions } from './editor.ts';
import { type LiveRow, LiveRows } from './live-rows.ts';
import { bytesLine, openedRow, opener, table, tableRow } from './parts.ts';

const GROUP_TITLES = ['Group', 'Consumers', 'Pending', 'Unread', 'Last delivered', ''];

/** A table that is hidden while it has no rows. */
class LiveTable {
  readonly element: HTMLElement;
  private readonly rows: LiveRows;

  constructor(name: string, ...titles: readonly string[]) {
    const [whole, body] = table(name, titles);
    this.element = whole;
    this.rows = new LiveRows(body);
    this.show([]);
  }

  show(rows: readonly LiveRow[]): void {
    this.element.hidden = rows.length === 0;
    this.rows.show(rows);
  }
}

/** The consumer groups of a stream. A click on one shows its consumers and its pending entries. */
export class GroupsView {
  readonly element: HTMLElement;
  /** The group whose details are wanted. */
  opened: Bytes | null = null;
  private readonly key: Bytes;
  private readonly open: OpenForm | null;
  private readonly onQuery: () => void;
  private readonly groups = new LiveTable('groups', ...GROUP_TITLES);
  private readonly consumers = new LiveTable('consumers', 'Consumer', 'Pending', 'Idle');
  private readonly pending = new LiveTable(
    'pending',
    'Pending entry',
    'Consumer',
    'Idle',
    'Deliveries',
    '',
  );
  private readonly none = element('p', 'hint', 'This stream has none.');
  private readonly note = element('p', 'hint');

  constructor(key: Bytes, open: OpenForm | null, onQuery: () => void) {
    this.key = key;
    this.open = open;
    this.onQuery = onQuery;
    this.none.hidden = true;
    const add = open === null ? '' : button('', 'New group', () => open(addGroup(key)));
    const title = element('h3', '', 'Consumer groups');
    const bar = element('div', 'toolbar', title, element('span', 'gap'), add);
    this.element = element('div', 'stream-groups', bar, this.groups.element, this.none);
  }

  show(groups: readonly Group[]): void {
    this.none.hidden = groups.length > 0;
    this.groups.show(
      groups.flatMap((group) => {
        if (group.name !== this.opened) return [this.groupRow(group)];
        this.showDetails(group);
        return [this.groupRow(group), { id: 'opened', shows: [], make: () => this.detailsRow() }];
      }),
    );
  }

  private groupRow({ name, consumerCount, pendingCount, lag, lastId }: Group): LiveRow {
    const isOpen = name === this.opened;
    const counts = [consumerCount, pendingCount, lag].map((n) =>
      n === null ? '?' : formatCount(n),
    );
    const toggle = () => {
      this.opened = isOpen ? null : name;
      this.onQuery();
    };
    const make = () =>
      tableRow(
        opener(name, isOpen, toggle),
        ...counts,
        lastId,
        rowActions(this.open, deleteGroup(this.key, name)),
      );
    return { id: `group ${name}`, shows: [isOpen, ...counts, lastId], make };
  }

  private detailsRow(): HTMLElement {
    return openedRow(GROUP_TITLES.length, this.consumers.element, this.pending.element, this.note);
  }

  private showDetails({
    name: group,
    consumers,
    consumerCount,
    pending,
    pendingCount,
  }: Group): void {
    this.consumers.show(
      consumers.map((one) => {
        const shows = [formatCount(one.pendingCount), formatDuration(one.idleMs)];
        return { id: one.name, shows, make: () => tableRow(bytesLine(one.name), ...shows) };
      }),
    );
    this.pending.show(
      pending.map(({ id, consumer, idleMs, deliveries }) => {
        const texts = [formatDuration(idleMs), formatCount(deliveries)];
        const make = () =>
          tableRow(
            id,
            bytesLine(consumer),
            ...texts,
            rowActions(this.open, acknowledge(this.key, group, id)),
          );
        return { id, shows: [group, consumer, ...texts], make };
      }),
    );
    const others = pendingCount - pending.length;
    const more = others > 0 ? `${formatCount(others)} more entries are pending.` : '';
    setText(this.note, consumerCount === 0 ? 'This group has no consumers.' : more);
  }
}
