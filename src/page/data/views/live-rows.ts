/** A row of a list or table. */
export interface LiveRow {
  readonly id: string;
  /** Everything that the row shows. The row is made anew only if one of these values has changed. */
  readonly shows: readonly unknown[];
  make(): HTMLElement;
}

const buttonsIn = (row: Element): readonly Element[] => [...row.querySelectorAll('button')];

/**
 * Updates the children of an element. Rows that haven't changed stay in place, so that the focus, a
 * selection of text and the scroll position survive each update.
 */
export class LiveRows {
  private readonly parent: HTMLElement;
  private shown = new Map<string, { shows: readonly unknown[]; element: HTMLElement }>();

  constructor(parent: HTMLElement) {
    this.parent = parent;
  }

  /** Shows these rows. @param marksChanges whether new and changed rows light up for a moment */
  show(rows: readonly LiveRow[], marksChanges = false): void {
    const before = this.shown;
    const focused = document.activeElement!;
    let nextFocus: Element | undefined;
    this.shown = new Map();
    for (const { id, shows, make } of rows) {
      const old = before.get(id);
      const isSame =
        old?.shows.length === shows.length && old.shows.every((one, i) => one === shows[i]);
      const element = isSame ? old.element : make();
      if (!isSame && marksChanges) element.classList.add('changed');
      if (old?.element.contains(focused)) {
        nextFocus = buttonsIn(element)[buttonsIn(old.element).indexOf(focused)];
      }
      this.shown.set(id, { shows, element });
    }
    for (const [id, { element }] of before) {
      if (this.shown.get(id)?.element !== element) element.remove();
    }
    let place = this.parent.firstElementChild;
    for (const { element } of this.shown.values()) {
      if (element === place) place = place.nextElementSibling;
      else this.parent.insertBefore(element, place);
    }
    if (nextFocus instanceof HTMLElement) nextFocus.focus({ preventScroll: true });
  }
}
