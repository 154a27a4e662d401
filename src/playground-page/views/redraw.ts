const shown = new WeakMap<Element, string>();

/**
 * Replaces the children of an element, but only if they would differ. Frames arrive sixty times a second,
 * and a button that is replaced during a click loses that click.
 * @param state everything that the children depend on
 */
export function redraw(parent: Element, state: unknown, children: () => readonly Node[]): void {
  const text = JSON.stringify(state);
  if (shown.get(parent) === text) return;
  shown.set(parent, text);
  const buttons = () => [...parent.querySelectorAll('button')];
  const focused = buttons().indexOf(document.activeElement as HTMLButtonElement);
  parent.replaceChildren(...children());
  // The focus returns to the button at the same position, for keyboard users.
  if (focused >= 0) (buttons()[focused] ?? buttons().at(-1))?.focus({ preventScroll: true });
}
