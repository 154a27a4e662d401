import { button, element } from '../../views/dom.ts';
import { textOf } from '../bytes.ts';
import { formatJson, hexDump, JSON_TOKEN, pagesOf } from '../formats.ts';
import type { Bytes } from '../messages.ts';
import { Pager } from './parts.ts';

type Format = 'JSON' | 'Text' | 'Hex';

const PAGE_CHARACTERS = 16_000;
const PAGE_BYTES = 2048;

/** Shows one value as JSON, text or hex, a page at a time. The format and the page survive a new
 *  value. */
export class ValueView {
  readonly element: HTMLElement;
  private readonly content = element('pre');
  private readonly pager = new Pager((step) => {
    this.page += step;
    this.render();
  });
  private readonly buttons = new Map<Format, HTMLButtonElement>();
  private bytes: Bytes | null = null;
  private texts: Record<'JSON' | 'Text', string | null> = { JSON: null, Text: null };
  private chosen: Format | null = null;
  private page = 0;

  /** @param actions shown next to the formats */
  constructor(...actions: readonly HTMLElement[]) {
    for (const format of ['JSON', 'Text', 'Hex'] as const) {
      const choose = () => {
        this.chosen = format;
        this.page = 0;
        this.render();
      };
      this.buttons.set(format, button('', format, choose));
    }
    const formats = element('div', 'segments', ...this.buttons.values());
    const bar = element('div', 'toolbar', formats, element('span', 'gap'), ...actions);
    this.element = element('div', 'value', bar, this.content, this.pager.element);
  }

  show(bytes: Bytes): void {
    if (bytes === this.bytes) return;
    this.bytes = bytes;
    const text = textOf(bytes);
    this.texts = { JSON: text === null ? null : formatJson(text), Text: text };
    this.render();
  }

  private render(): void {
    const bytes = this.bytes ?? '';
    const possible = [...this.buttons.keys()].filter(
      (one) => one === 'Hex' || this.texts[one] !== null,
    );
    const format = possible.find((one) => one === this.chosen) ?? possible[0]!;
    for (const [one, choice] of this.buttons) {
      choice.hidden = !possible.includes(one);
      choice.setAttribute('aria-pressed', String(one === format));
    }
    const pages = format === 'Hex' ? null : pagesOf(this.texts[format]!, PAGE_CHARACTERS);
    const count = pages?.length ?? Math.max(Math.ceil(bytes.length / PAGE_BYTES), 1);
    this.page = Math.min(this.page, count - 1);
    const offset = this.page * PAGE_BYTES;
    const lineBytes = matchMedia('(max-width: 1200px)').matches ? 8 : 16;
    const text =
      pages?.[this.page] ?? hexDump(bytes.slice(offset, offset + PAGE_BYTES), offset, lineBytes);
    this.content.className = format.toLowerCase();
    if (bytes === '') this.content.replaceChildren(element('span', 'escape', '(empty)'));
    else this.content.replaceChildren(...(format === 'JSON' ? coloured(text) : [text]));
    this.pager.show(`Page ${this.page + 1} of ${count}`, this.page > 0, this.page < count - 1);
  }
}

function coloured(json: string): readonly (Node | string)[] {
  const parts: (Node | string)[] = [];
  let at = 0;
  for (const { 0: token, index } of json.matchAll(JSON_TOKEN)) {
    const end = index + token.length;
    if ('{}[],:'.includes(token) || json[end] === ':') continue;
    parts.push(
      json.slice(at, index),
      element('span', token[0] === '"' ? 'quoted' : 'plain', token),
    );
    at = end;
  }
  return [...parts, json.slice(at)];
}
