/**
 * Lets keys work anywhere on the page, except where the focused control needs them. A click also focuses
 * a control, but then the visitor expects Space to pause, and not to press that control again.
 * @param shortcuts by the name of the key
 */
export function listenForShortcuts(shortcuts: Readonly<Record<string, () => void>>): void {
  let isFocusFromClick = false;
  addEventListener('pointerdown', () => {
    isFocusFromClick = true;
  });
  addEventListener('keydown', (event) => {
    if (event.key === 'Tab') isFocusFromClick = false;
    const shortcut = shortcuts[event.key];
    if (shortcut === undefined || event.ctrlKey || event.metaKey || event.altKey) return;
    const spaceUsers = isFocusFromClick ? '#line' : '#line, select, button, summary';
    if ((event.target as Element).closest(event.key === ' ' ? spaceUsers : 'input, select')) return;
    event.preventDefault();
    // Some browsers press a focused button when Space is released, despite preventDefault.
    if (event.key === ' ' && isFocusFromClick) (event.target as HTMLElement).blur();
    shortcut();
  });
}
